# A GPU has a fault that no restart repairs. Fettle by itself takes its nodes out of traffic and names the remedy.
# This applies the remedy. Each node on the GPU is drained and stopped by its own run, and the runs share one reset.
# If the reset fails or does not help, or the fault needs a reboot, Fettle asks once for the host: fettle approve RUN.
# It then drains all nodes of the host and reboots it, at most once a day. For the remedy `replace` it only alerts.
# Needs: `host` and `unit` at each node, units that start at boot, `allow: {units, exec}` with both programs, and a
# `max_isolated` that lets all nodes of one host leave traffic together.
version: 2
playbooks:
  - name: gpu-fault-reset
    mode: observe
    priority: 42
    trigger: {verdict: down, class: hardware}
    conditions: ["fault.remedy == 'reset'", "fault.host == node.host"]
    limits: {max_attempts: 1, window: 6h}
    steps:
      - {id: out, action: traffic.isolate}
      - {id: idle, action: wait.idle, on_failure: continue}
      - {id: stop, action: unit.stop, timeout: 10m, compensate: {action: unit.start}}
      # The timeout must cover the longest `drain_timeout` of the other nodes on the GPU.
      - {id: reset, action: gpu.reset, timeout: 10m, if: "fault.remedy == 'reset'", input: {command: [/usr/bin/nvidia-smi]}}
      - {id: start, action: unit.start}
      - {id: back, action: wait.healthy}
    on_failure: {rollback: true}
  - name: gpu-fault-reboot
    mode: approve
    priority: 41
    trigger: {verdict: down, class: hardware}
    conditions: ["fault.remedy in ['reset', 'reboot']", "fault.host == node.host"]
    limits: {max_attempts: 1, window: 1d}
    steps:
      # The delay of a minute lets fettled record the step before the reboot ends it.
      - {id: reboot, action: host.reboot, input: {command: [/usr/sbin/shutdown, -r, "+1"]}}
      - {id: back, action: wait.healthy, timeout: 30m}
tests:
  - name: a faulty GPU is reset, and its node returns
    service: chat
    sees: {0s: {chat-a: gpu_fault}, 2m: {chat-a: healthy}}
    expect:
      - {within: 5s, action: traffic.isolate, node: chat-a}
      - {within: 1m, action: gpu.reset, node: chat-a}
      - {within: 1m, action: unit.start, node: chat-a}
      - {within: 3m, action: traffic.restore, node: chat-a}
      - {never: unit.restart}
      - {never: host.reboot}
  - name: after a failed reset the engine is started again, and the host is rebooted on approval
    service: chat
    sees: {0s: {chat-a: gpu_fault}}
    fails: {gpu.reset: exit code 3}
    approves: {5m: {gpu-fault-reboot: chat-a}}
    expect:
      - {within: 1m, action: unit.start, node: chat-a}
      - {within: 6m, action: host.reboot, node: chat-a}
      - {never: traffic.restore, node: chat-a}
  - name: a lost GPU gets no reset and no restart, and its host is rebooted on approval
    service: chat
    sees: {0s: {chat-a: gpu_lost}, 8m: {chat-a: healthy}}
    approves: {1m: {gpu-fault-reboot: chat-a}}
    expect:
      - {within: 5s, action: traffic.isolate, node: chat-a}
      - {within: 2m, action: host.reboot, node: chat-a}
      - {within: 9m, action: traffic.restore, node: chat-a}
      - {never: gpu.reset}
      - {never: unit.restart}
  - name: a node that looks healthy before the reboot has begun stays out of traffic
    service: chat
    sees: {0s: {chat-a: gpu_lost}, 70s: {chat-a: healthy}, 2m: {chat-a: refused}}
    approves: {1m: {gpu-fault-reboot: chat-a}}
    expect: [{within: 2m, action: host.reboot, node: chat-a}, {never: traffic.restore, node: chat-a}]
  - name: without approval no host is rebooted
    service: chat
    sees: {0s: {chat-a: gpu_lost}}
    expect: [{within: 5s, action: traffic.isolate, node: chat-a}, {never: host.reboot}]
  - name: a process that ends is no GPU fault
    service: chat
    sees: {0s: {chat-a: exited}, 2m: {chat-a: healthy}}
    expect: [{never: gpu.reset}, {never: host.reboot}]
