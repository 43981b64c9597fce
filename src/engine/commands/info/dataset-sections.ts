/** INFO sections about the dataset: memory, persistence, keyspace. */
import { memoryLimitBytes } from '../../../base/config/memory-limit.js';
import { bytesFromText } from '../../../base/resp/ascii.js';
import type { Database } from '../../../data/keyspace/database.js';
import { TypeCode } from '../../../data/keyspace/value.js';
import { listedValue, type InfoSection, type InfoWriter } from '../../server/info.js';
import type { Server } from '../../server/server.js';

const UNITS = ['B', 'K', 'M', 'G', 'T', 'P'] as const;

/** The number of keys from which the mean time to live is estimated. */
const TTL_SAMPLES = 32;
/** A crash loop can leave any number of rescued files. */
const MAX_LISTED_FILES = 50;

export function memorySection(server: Server): InfoSection {
  return {
    name: 'memory',
    title: 'Memory',
    isDefault: true,
    inAll: true,
    write: (info) => writeMemory(server, info),
  };
}

function writeMemory(server: Server, info: InfoWriter): void {
  const { memory, platform, config, keyspace, clients } = server;
  clients.totals.refreshMemory();
  const used = memory.read();
  const resident = platform.memory.residentBytes();
  const machine = platform.memory.machineBytes();
  const overhead = Math.min(
    used,
    memory.startupBytes + keyspace.overheadBytes + server.ports.scripting.bytes(),
  );
  const { backlogBytes, beyondBacklogBytes } = server.ports.replication.memory();
  info.field('used_memory', used);
  info.field('used_memory_human', humanBytes(used));
  info.field('used_memory_rss', resident);
  info.field('used_memory_rss_human', humanBytes(resident));
  info.field('used_memory_peak', memory.peakBytes);
  info.field('used_memory_peak_human', humanBytes(memory.peakBytes));
  info.field('used_memory_peak_perc', percentage(used, memory.peakBytes));
  info.field('used_memory_overhead', overhead);
  info.field('used_memory_startup', memory.startupBytes);
  info.field('used_memory_dataset', used - overhead);
  info.field(
    'used_memory_dataset_perc',
    percentage(used - overhead, Math.max(0, used - memory.startupBytes)),
  );
  info.field('allocator_allocated', used);
  info.field('allocator_active', used);
  info.field('allocator_resident', resident);
  info.field('total_system_memory', machine);
  info.field('total_system_memory_human', humanBytes(machine));
  const scripts = server.ports.scripting.memory();
  const machineBytes = scripts.scriptMachineBytes + scripts.functionMachineBytes;
  const scriptBytes = scripts.cachedScriptBytes + scripts.functionBytes;
  info.field('used_memory_lua', scripts.scriptMachineBytes);
  info.field('used_memory_vm_eval', scripts.scriptMachineBytes);
  info.field('used_memory_lua_human', humanBytes(scripts.scriptMachineBytes));
  info.field('used_memory_scripts_eval', scripts.cachedScriptBytes);
  info.field('number_of_cached_scripts', scripts.cachedScripts);
  info.field('number_of_functions', scripts.functions);
  info.field('number_of_libraries', scripts.libraries);
  info.field('used_memory_vm_functions', scripts.functionMachineBytes);
  info.field('used_memory_vm_total', machineBytes);
  info.field('used_memory_vm_total_human', humanBytes(machineBytes));
  info.field('used_memory_functions', scripts.functionBytes);
  info.field('used_memory_scripts', scriptBytes);
  info.field('used_memory_scripts_human', humanBytes(scriptBytes));
  info.field('maxmemory', memoryLimitBytes(config.values));
  info.field('maxmemory_human', humanBytes(memoryLimitBytes(config.values)));
  info.field('maxmemory_policy', config.values['maxmemory-policy']);
  info.field('allocator_frag_ratio', ratio(used + server.compaction.unusedBytes, used));
  info.field('allocator_frag_bytes', server.compaction.unusedBytes);
  info.field('allocator_rss_ratio', ratio(resident, used));
  info.field('allocator_rss_bytes', resident - used);
  info.field('rss_overhead_ratio', ratio(resident, resident));
  info.field('rss_overhead_bytes', 0);
  info.field('mem_fragmentation_ratio', ratio(resident, used));
  info.field('mem_fragmentation_bytes', resident - used);
  info.field('mem_not_counted_for_evict', memory.notCountedBytes);
  info.field('mem_replication_backlog', backlogBytes);
  info.field('mem_total_replication_buffers', backlogBytes + beyondBacklogBytes);
  info.field('mem_clients_slaves', beyondBacklogBytes);
  info.field('mem_clients_normal', clients.totals.read().outputBytes);
  info.field('mem_cluster_links', server.ports.cluster?.busBytes() ?? 0);
  info.field('mem_aof_buffer', server.persistenceStatus.aofBufferedBytes);
  // The process does not use jemalloc, so its statistics are missing.
  info.field('mem_allocator', 'libc');
  info.field('active_defrag_running', server.compaction.isRunning ? 1 : 0);
  info.field('lazyfree_pending_objects', 0);
  info.field('lazyfreed_objects', server.statistics.lazilyFreedObjects);
}

export function persistenceSection(server: Server): InfoSection {
  return {
    name: 'persistence',
    title: 'Persistence',
    isDefault: true,
    inAll: true,
    write: (info) => writePersistence(server, info),
  };
}

function writePersistence(server: Server, info: InfoWriter): void {
  const { persistenceStatus: status, keyspace, nowMs } = server;
  const { loading } = status;
  const secondsSince = (atMs: number): number => Math.floor((nowMs - atMs) / 1000);
  const okOrError = (isOk: boolean): string => (isOk ? 'ok' : 'err');
  const savedShare = status.saveKeysTotal === 0 ? 0 : status.saveKeysProcessed / status.saveKeysTotal;
  info.field('loading', (loading !== null && !loading.isAsync) || status.isDatasetInDoubt);
  info.field('async_loading', loading !== null && loading.isAsync);
  // A snapshot does not fork, so the bytes that it copies before a change are reported instead of copy-on-write pages.
  info.field('current_cow_peak', status.saveCopiedBytes);
  info.field('current_cow_size', status.saveCopiedBytes);
  info.field('current_cow_size_age', 0);
  info.field('current_fork_perc', (savedShare * 100).toFixed(2));
  info.field('current_save_keys_processed', status.saveKeysProcessed);
  info.field('current_save_keys_total', status.saveKeysTotal);
  info.field('rdb_changes_since_last_save', keyspace.dirty - status.dirtyAtLastSave);
  info.field('rdb_bgsave_in_progress', status.backgroundSaveInProgress);
  info.field('rdb_last_save_time', Math.floor(status.lastSaveAtMs / 1000));
  info.field('rdb_last_bgsave_status', okOrError(status.lastBackgroundSaveOk));
  info.field('rdb_last_bgsave_time_sec', status.lastBackgroundSaveSeconds);
  info.field(
    'rdb_current_bgsave_time_sec',
    status.backgroundSaveInProgress ? secondsSince(status.backgroundSaveStartedAtMs) : -1,
  );
  info.field('rdb_saves', status.saves);
  info.field('rdb_last_cow_size', status.lastSaveCopiedBytes);
  info.field('rdb_last_load_keys_expired', status.lastLoadKeysExpired);
  info.field('rdb_last_load_keys_loaded', status.lastLoadKeysLoaded);
  info.field('aof_enabled', status.aofEnabled);
  info.field('aof_rewrite_in_progress', status.aofRewriteInProgress);
  info.field('aof_rewrite_scheduled', status.aofRewriteScheduled);
  info.field('aof_last_rewrite_time_sec', status.aofLastRewriteSeconds);
  info.field(
    'aof_current_rewrite_time_sec',
    status.aofRewriteInProgress ? secondsSince(status.aofRewriteStartedAtMs) : -1,
  );
  info.field('aof_last_bgrewrite_status', okOrError(status.aofLastRewriteOk));
  info.field('aof_rewrites', status.aofRewrites);
  info.field('aof_rewrites_consecutive_failures', status.aofRewriteFailuresInARow);
  info.field('aof_last_write_status', okOrError(status.aofLastWriteOk));
  info.field('aof_last_cow_size', 0);
  info.field('module_fork_in_progress', 0);
  info.field('module_fork_last_cow_size', 0);
  if (status.aofEnabled) {
    info.field('aof_current_size', status.aofCurrentSizeBytes);
    info.field('aof_base_size', status.aofBaseSizeBytes);
    info.field('aof_pending_rewrite', 0);
    info.field('aof_buffer_length', status.aofBufferedBytes);
    info.field('aof_pending_bio_fsync', status.aofPendingSyncs);
    info.field('aof_delayed_fsync', status.aofDelayedSyncs);
    info.field('aof_next_rewrite_size', status.aofNextRewriteBytes);
    if (status.aofDiskFreeBytes !== null) info.field('aof_disk_free_bytes', status.aofDiskFreeBytes);
  }
  if (status.rescuedFiles.length > 0) info.field('rescued_files', status.rescuedFiles.length);
  for (const [index, { kind, path, sizeBytes }] of status.rescuedFiles.slice(0, MAX_LISTED_FILES).entries())
    info.field(
      `rescued_file${index}`,
      `reason=${kind.reason},format=${kind.format},bytes=${sizeBytes},path=${listedValue(bytesFromText(path))}`,
    );
  if (loading === null) return;
  const { startedAtMs, totalBytes, loadedBytes } = loading;
  info.field('loading_start_time', Math.floor(startedAtMs / 1000));
  info.field('loading_total_bytes', totalBytes);
  info.field('loading_rdb_used_mem', 0);
  info.field('loading_loaded_bytes', loadedBytes);
  info.field('loading_loaded_perc', ((loadedBytes / Math.max(1, totalBytes)) * 100).toFixed(2));
  info.field('loading_eta_seconds', loading.tracker.secondsLeft);
}

export function keyspaceSection(server: Server): InfoSection {
  return {
    name: 'keyspace',
    title: 'Keyspace',
    isDefault: true,
    inAll: true,
    write: (info) => {
      for (const database of server.keyspace.databases) {
        const keys = server.keyspace.visibleSize(database);
        if (keys === 0) continue;
        const averageTtlMs = meanTtlMs(database, server.keyspace.nowMs);
        const hashes = database.table.countExtended(TypeCode.Hash);
        // Without hashes with expiring fields, the line is that of Redis 7.2, which some clients match exactly.
        const subexpiry = hashes === 0 ? '' : `,subexpiry=${hashes}`;
        info.field(
          `db${database.index}`,
          `keys=${keys},expires=${database.expiringSize},avg_ttl=${averageTtlMs}${subexpiry}`,
        );
      }
    },
  };
}

function meanTtlMs({ table, expiringSize }: Database, nowMs: number): number {
  const samples = Math.min(expiringSize, TTL_SAMPLES);
  if (samples === 0) return 0;
  let sum = 0;
  // Neighboring keys were written at about the same time, so the samples are spread over all keys.
  for (let i = 0; i < samples; i++)
    sum += Math.max(0, table.expireTimeAt(Math.floor(((i + 0.5) * expiringSize) / samples)) - nowMs);
  return Math.floor(sum / samples);
}

/** `1017.78K`: whole bytes below one kibibyte, larger amounts with two decimals. */
function humanBytes(bytes: number): string {
  let amount = bytes;
  let unit = 0;
  while (amount >= 1024 && unit < UNITS.length - 1) {
    amount /= 1024;
    unit++;
  }
  return unit === 0 ? `${Math.round(amount)}B` : `${amount.toFixed(2)}${UNITS[unit]}`;
}

/** Has two decimals, and is 0 if the total is 0. */
function percentage(part: number, total: number): string {
  return `${(total === 0 ? 0 : (part / total) * 100).toFixed(2)}%`;
}

/** Has two decimals, and is 0 if the divisor is 0. */
function ratio(dividend: number, divisor: number): string {
  return (divisor === 0 ? 0 : dividend / divisor).toFixed(2);
}
