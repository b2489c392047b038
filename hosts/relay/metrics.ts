/** The Prometheus metrics of one relay process. No label identifies an account. */
import { Counter, Gauge, Histogram, Registry } from "prom-client";

export class Metrics {
  readonly registry: Registry = new Registry();
  readonly connections: Gauge = new Gauge(
    this.#about("connections", "Open connections", "protocol"),
  );
  readonly refused: Counter = new Counter(
    this.#about("refused_connections_total", "Refused connections, by HTTP status", "status"),
  );
  readonly appends: Counter = new Counter(
    this.#about("appends_total", "Messages offered for storage", "status"),
  );
  readonly storedBytes: Counter = new Counter(
    this.#about("stored_bytes_total", "Bytes of committed messages"),
  );
  readonly forwarded: Counter = new Counter(
    this.#about("forwarded_total", "Messages forwarded between online devices"),
  );
  readonly expired: Counter = new Counter(
    this.#about("expired_total", "Messages deleted after the retention period"),
  );
  readonly databaseErrors: Counter = new Counter(
    this.#about("database_errors_total", "Failed database operations"),
  );
  readonly commits: Histogram = new Histogram(
    this.#about("commit_seconds", "Duration of a group commit"),
  );
  readonly #memory = new Gauge({
    name: "process_resident_memory_bytes",
    help: "Resident memory",
    registers: [this.registry],
  });
  readonly #cpu = new Counter({
    name: "process_cpu_seconds_total",
    help: "User and system CPU time",
    registers: [this.registry],
  });

  text(): Promise<string> {
    const { user, system } = process.cpuUsage();
    this.#memory.set(process.memoryUsage.rss());
    this.#cpu.reset();
    this.#cpu.inc((user + system) / 1e6);
    return this.registry.metrics();
  }

  #about(name: string, help: string, ...labelNames: string[]) {
    return { name: `aura_relay_${name}`, help, labelNames, registers: [this.registry] };
  }
}
