/** Three programs that use the runtime without a host. Each also runs on its own. See docs/reference/runtime.md. */
await import("./simulation.ts");
await import("./production.ts");
await import("./instructions.ts");
