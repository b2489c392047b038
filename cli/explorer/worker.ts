/** The explorer page's web worker, which simulates each scenario that the page sends it. */
import { trialFrom } from "../loading/module-exports.ts";
import type { Exports, TrialPlace } from "../loading/module-exports.ts";
import { withAdditions } from "../loading/contract-actions.ts";
import type { Additions } from "../loading/contract-actions.ts";
import type { SimulatorAnswer, PlayedWorld } from "./model.ts";
import { play } from "./play.ts";

/** The worker's message channel to the page. */
interface Port {
  addEventListener(kind: "message", hear: (message: { readonly data: PlayedWorld }) => void): void;
  postMessage(played: SimulatorAnswer): void;
}

/**
 * Answers the page's simulation requests.
 * @param modules the modules that export the protocol's trial or scripts
 */
export function serve(
  modules: readonly Exports[],
  place: Omit<TrialPlace, "modules">,
  additions: Additions,
  port: Port,
): void {
  const trial = withAdditions(trialFrom(modules, place), additions);
  const failed = (error: unknown): SimulatorAnswer => ({ failed: String(error) });
  port.addEventListener("message", ({ data }) => {
    void play(trial, data)
      .then((run): SimulatorAnswer => ({ run }), failed)
      .then((played) => port.postMessage(played));
  });
}
