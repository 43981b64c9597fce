# Alert rules for Prometheus, on the metrics of `vedette watch` (docs/monitoring.md). Name this file in `rule_files`.
groups:
  - name: vedette
    rules:
      - alert: VedetteDown
        # The last value counts while `vedette watch` is down, so that its end resolves no alert.
        expr: vedette_health == 2 or (last_over_time(vedette_health[1d]) == 2 and on (job, instance) up == 0)
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: 'A master takes no writes, or no member answers.'
      - alert: VedetteCannotFailOver
        expr: >-
          vedette_survives_one_failure == 0
          or (last_over_time(vedette_survives_one_failure[1d]) == 0 and on (job, instance) up == 0)
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.name }} may not survive the loss of its master. vedette status tells why.'
      - alert: VedetteWatchDown
        # A target that Prometheus has dropped does not count while another one of its job works, as after a move.
        expr: >-
          ((last_over_time(vedette_health[1d]) unless vedette_health) and on (job, instance) up)
          or (last_over_time(vedette_health[1d]) unless on (job) vedette_health)
          or (absent(vedette_health) unless on () last_over_time(vedette_health[1d]))
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: 'vedette watch gives no metrics, so no other alert can begin.'
      - alert: VedetteProxyHasNoMaster
        expr: vedette_proxy_has_master == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: 'The proxy {{ $labels.instance }} has no master.'
      - alert: VedetteMemberDown
        expr: redis_up == 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.addr }} does not answer.'
      - alert: VedetteReplicaUnlinked
        expr: >-
          redis_master_link_up == 0
          or (vedette_findings{code="broken-replication"} > 0 unless on (job, instance) redis_master_link_up == 0)
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: '{{ or $labels.addr "A replica" }} gets no writes from its master.'
      - alert: VedetteMemoryFull
        expr: >-
          (redis_memory_used_bytes > 0.9 * redis_memory_max_bytes and redis_memory_max_bytes > 0)
          unless increase(redis_evicted_keys_total[1h]) > 0
          unless on (addr) redis_instance_info{role="slave"}
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.addr }} uses over 90% of maxmemory and evicts nothing. At 100% it refuses writes.'
      - alert: VedetteReplicaLags
        expr: vedette_replica_lag_bytes > 10 * 1024 * 1024
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.addr }} lags by more than 10 MB.'
      - alert: VedetteFailedOver
        expr: increase(vedette_failovers_total[10m]) > 0
        for: 0m
        labels:
          severity: info
        annotations:
          summary: 'A master was replaced. vedette history tells why.'
      - alert: VedetteCertificateEnds
        expr: vedette_certificate_expires_in_seconds < 14 * 86400
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: 'A certificate of {{ $labels.addr }} ends within 14 days.'
      - alert: VedetteBackupOld
        expr: vedette_backup_age_seconds > 60
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'The backup lacks the writes of the last minutes. vedette status tells why.'
