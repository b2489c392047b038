/** Warnings about a probable mistake that does not fail the call. */
import { acrossCopies } from "../dsl/support/across-copies.ts";

interface WarningHost {
  readonly process?: { emitWarning?(text: string): void };
  readonly console?: { warn(text: string): void };
}

const warnings = acrossCopies("warnings.1", new Set<string>());

/** Emits each text once in a process: as a warning in Node, and on the console elsewhere. */
export function warnOnce(text: string): void {
  if (warnings.has(text)) return;
  warnings.add(text);
  const host: WarningHost = globalThis;
  if (host.process?.emitWarning === undefined) host.console?.warn(text);
  else host.process.emitWarning(text);
}
