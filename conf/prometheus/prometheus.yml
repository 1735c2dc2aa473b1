# prometheus.yml -- an example configuration that scrapes three nodes and loads the alert rules
# from alerts.yml in the same directory. The job must be named quorum.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files:
  - alerts.yml

scrape_configs:
  - job_name: quorum
    # If requirepass is set, give the password here. Any user name works.
    # basic_auth:
    #   username: prometheus
    #   password_file: /etc/prometheus/quorum-password
    static_configs:
      - targets: ['10.0.0.1:8001', '10.0.0.2:8001', '10.0.0.3:8001']
        labels:
          cluster: main # each cluster needs a unique name
      # In a sharded cluster, list each shard by itself, with its number as the label shard.
      # - targets: ['10.0.1.1:8001', '10.0.1.2:8001', '10.0.1.3:8001']
      #   labels: {cluster: large, shard: '0'}
      # - targets: ['10.0.2.1:8001', '10.0.2.2:8001', '10.0.2.3:8001']
      #   labels: {cluster: large, shard: '1'}
