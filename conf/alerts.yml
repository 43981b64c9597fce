# Alert rules for Prometheus, on the metrics of `vedette watch` (docs/monitoring.md). Name this file in `rule_files`.
# Give each topology a job or a namespace of its own. Several targets may report on it, and a cause still gives one alert.
# A target is matched by its pod too, because Kubernetes gives an address to another pod within seconds.
groups:
  - name: vedette
    rules:
      - alert: VedetteDown
        # The last value counts while `vedette watch` is down, so that its outage resolves no alert.
        expr: >-
          max without (instance, pod, container, endpoint) (
          vedette_health == 2
          or (last_over_time(vedette_health[1d]) == 2 and on (namespace, job, instance, pod) up == 0
          unless on (namespace, job) vedette_health))
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: 'A master accepts no writes, or no member answers.'
      - alert: VedetteCannotFailOver
        expr: >-
          max without (instance, pod, container, endpoint) (
          vedette_survives_one_failure == 0
          or (last_over_time(vedette_survives_one_failure[1d]) == 0 and on (namespace, job, instance, pod) up == 0
          unless on (namespace, job) vedette_health))
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.name }} may not survive the loss of its master. vedette status shows why.'
      - alert: VedetteWatchDown
        # A target that Prometheus has dropped does not count while another one of its job works, as after a move.
        expr: >-
          ((last_over_time(vedette_health[1d]) unless on (namespace, job, instance, pod) vedette_health)
          and on (namespace, job, instance, pod) up)
          or (max without (instance, pod, container, endpoint) (last_over_time(vedette_health[1d]))
          unless on (namespace, job) vedette_health
          unless on (namespace, job) (last_over_time(vedette_health[1d]) and on (namespace, job, instance, pod) up))
          or (absent(vedette_health) unless on () last_over_time(vedette_health[1d]))
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: 'Metrics of Vedette cannot be scraped, so other alerts may not fire.'
      - alert: VedetteProxyHasNoMaster
        expr: vedette_proxy_has_master == 0 unless on (namespace, job) vedette_health == 2
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: 'The proxy {{ $labels.instance }} has no master.'
      - alert: VedetteMemberDown
        # A member of `vedette serve` stands for its server and its port for Sentinel clients.
        expr: >-
          max without (instance, pod, container, endpoint) (
          vedette_member_up == 0 or (redis_up == 0 unless on (namespace, job) vedette_member_up))
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.addr }} is down or unhealthy. vedette status shows why.'
      - alert: VedetteMembersShareMachine
        expr: max without (instance, pod, container, endpoint) (vedette_findings{code="majority-on-one-machine"}) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: 'The failure of one machine would stop the writes. vedette status names it.'
      - alert: VedetteReplicaUnlinked
        expr: >-
          max without (instance, pod, container, endpoint) (
          redis_master_link_up == 0
          or (vedette_findings{code="broken-replication"} > 0 unless on (namespace, job) redis_master_link_up == 0))
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: '{{ or $labels.addr "A replica" }} gets no writes from its master.'
      - alert: VedetteDataDiffer
        expr: max without (instance, pod, container, endpoint) (vedette_consistency) == 2
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: 'The members of {{ $labels.name }} hold different data. vedette verify names the keys.'
      - alert: VedetteMemoryFull
        expr: >-
          max without (instance, pod, container, endpoint) (
          redis_memory_used_bytes > 0.9 * redis_memory_max_bytes and redis_memory_max_bytes > 0
          unless on (namespace, job, addr) increase(redis_evicted_keys_total[1h]) > 0
          unless on (namespace, job, addr) redis_instance_info{role="slave"})
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.addr }} uses over 90% of maxmemory and evicts nothing. At 100% it refuses writes.'
      - alert: VedetteReplicaLags
        expr: max without (instance, pod, container, endpoint) (vedette_replica_lag_bytes) > 10 * 1024 * 1024
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.addr }} lags by more than 10 MB.'
      - alert: VedetteFailedOver
        expr: max without (instance, pod, container, endpoint) (increase(vedette_failovers_total[10m])) > 0
        for: 0m
        labels:
          severity: info
        annotations:
          summary: 'A master was replaced. vedette history shows why.'
      - alert: VedetteCertificateEnds
        expr: max without (instance, pod, container, endpoint) (vedette_certificate_expires_in_seconds < 14 * 86400)
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: 'A certificate of {{ $labels.addr }} expires within 14 days.'
      - alert: VedetteBackupOld
        expr: max without (instance, pod, container, endpoint) (vedette_backup_age_seconds) > 60
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'The backup lacks the writes of the last minutes. vedette status shows why.'
