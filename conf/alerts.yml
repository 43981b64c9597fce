# Alert rules for Prometheus, on the metrics of `vedette watch` (docs/monitoring.md). Name this file in `rule_files`.
groups:
  - name: vedette
    rules:
      - alert: VedetteDown
        expr: vedette_health == 2
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: 'A master takes no writes, or no member answers.'
      - alert: VedetteCannotFailOver
        expr: vedette_survives_one_failure == 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.name }} would not survive the loss of its master.'
      - alert: VedetteMemberDown
        expr: redis_up == 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.addr }} does not answer.'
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
