/**
 * automerge-repo 2.5 passes a negative delay to `setTimeout` to mean "now", and Node 24 warns about it. It has no
 * option that avoids this, so that one warning is dropped when it comes from the library's throttle.
 */
import { nodeModule } from "../../../runtime/platform/node-module.ts";

let isInstalled = false;

export function dropThrottleWarning(): void {
  if (isInstalled || nodeModule("node:os") === undefined) return;
  isInstalled = true;
  const emit = process.emitWarning.bind(process);
  process.emitWarning = (...args: readonly unknown[]): void => {
    const isThrottle =
      args[1] === "TimeoutNegativeWarning" &&
      /automerge-repo.+throttle/.test(new Error().stack ?? "");
    if (!isThrottle) Reflect.apply(emit, undefined, args);
  };
}
