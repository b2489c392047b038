/** Runs a choreography whose authors take their time, on a virtual clock. */
import { checkGlobal } from "../../../dsl/check/check.ts";
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { Notice, TimeSource } from "../../../runtime/index.ts";
import { openSession } from "../../../runtime/origin/new-session.ts";
import { players, scriptsOf } from "../../fuzz/play.ts";
import type { Global } from "../../fuzz/steps.ts";
import { stageOf } from "../stage.ts";
import type { Stage } from "../stage.ts";

export interface Ended {
  readonly device: string;
  readonly epoch: number;
  readonly error: ProtocolError | undefined;
}

export class TimedRun {
  readonly #stage: Stage = stageOf(5);
  readonly time: TimeSource = this.#stage.clock;

  get notices(): readonly Notice[] {
    return this.#stage.notices;
  }

  /** A payload that takes this many epochs. */
  taking(epochs: number): () => Promise<{ text: string }> {
    return () =>
      new Promise((resolve) => {
        if (epochs === 0) resolve({ text: "" });
        else if (Number.isFinite(epochs))
          this.time.at(this.time.epoch() + epochs, () => resolve({ text: "" }));
      });
  }

  async play(global: Global, params: object = {}, pace?: number): Promise<readonly Ended[]> {
    const [problem] = checkGlobal(global);
    if (problem !== undefined) throw new Error(`${problem.code}: ${problem.what}`);
    const { roster, clock, play, running } = this.#stage;
    const scripts = scriptsOf(global);
    const cast = Object.entries(players).filter(([role]) => role in global.roles);
    const session = openSession({
      roster,
      script: { protocol: global.name, digest: "00".repeat(32) },
      params,
      participants: Object.fromEntries(cast),
      nonce: new Uint8Array(16),
      ...(pace !== undefined && { pace }),
    });
    const ends = Object.values(scripts).flatMap((script) =>
      [session.participants[script.role] ?? []].flat().map(async (device): Promise<Ended> => {
        const ending = await play({ script, scripts, session, device });
        const error = ending instanceof ProtocolError ? ending : undefined;
        return { device, epoch: clock.epoch(), error };
      }),
    );
    // Nothing here waits for a thread, so all work that is due is done before the next turn of the event loop.
    do await new Promise((resolve) => setImmediate(resolve));
    while (running() > 0 && clock.jump());
    if (running() > 0) throw new Error("a role waits for ever");
    return Promise.all(ends);
  }
}
