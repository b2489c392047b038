/** What the worker of the page does: it runs whatever world the page asks for. */
import { byRole, outermost, scriptsIn, trialIn } from "../loading/module-exports.ts";
import type { Exports } from "../loading/module-exports.ts";
import { completed } from "../loading/contract-actions.ts";
import type { Additions } from "../loading/contract-actions.ts";
import type { SimulatorAnswer, PlayedWorld } from "./model.ts";
import { play } from "./play.ts";

/** The other side of a worker. */
interface Port {
  addEventListener(kind: "message", hear: (message: { readonly data: PlayedWorld }) => void): void;
  postMessage(played: SimulatorAnswer): void;
}

/** @param modules with the trial of a protocol, or its scripts */
export function serve(modules: readonly Exports[], additions: Additions, port: Port): void {
  const [found = { scripts: byRole(outermost(scriptsIn(modules))) }] = modules.flatMap(
    (exported) => trialIn(exported) ?? [],
  );
  const trial = completed(found, additions);
  const failed = (error: unknown): SimulatorAnswer => ({ failed: String(error) });
  port.addEventListener("message", ({ data }) => {
    void play(trial, data)
      .then((run): SimulatorAnswer => ({ run }), failed)
      .then((played) => port.postMessage(played));
  });
}
