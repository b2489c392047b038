/** Warnings: probable mistakes, and errors that have no caller to fail. */
import { acrossCopies } from "../dsl/support/across-copies.ts";

/** A text or an error, and the code by which Node's users can filter a text. */
type Warning = readonly [warning: string | Error, options?: { readonly code: `AURA_${string}` }];

interface WarningHost {
  readonly process?: { emitWarning?(...warning: Warning): void };
  readonly console?: { warn(text: string): void };
  reportError?(error: Error): void;
}

const warnings = acrossCopies("warnings.1", new Set<string>());

/** Emits a process warning in Node. A page logs a text, and passes an error to its `error` listeners. */
export function warn(...args: Warning): void {
  const host: WarningHost = globalThis;
  const [warning] = args;
  if (host.process?.emitWarning !== undefined) host.process.emitWarning(...args);
  else if (typeof warning === "string") host.console?.warn(warning);
  else host.reportError?.(warning);
}

/** Emits each text once in a process. */
export function warnOnce(text: string): void {
  if (warnings.has(text)) return;
  warnings.add(text);
  warn(text);
}
