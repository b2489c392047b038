/** Writes in the time between the moment at which a device learns of a loss, and the removal. */
import type { Home } from "../../../../../hosts/device/index.ts";
import { insist } from "../calls.ts";
import { reporting } from "../disasters.ts";
import { change } from "../documents/editing.ts";
import type { Life, Operation, Plan } from "../life.ts";
import { holdersOf } from "../prediction.ts";
import { checkNumbers, prospectOf, recover } from "../recovery.ts";
import { encryptMark, orderMarks } from "./marks.ts";

/** Epochs for which the users let the writes wait. */
const HESITATION = 3;

/** Nothing but the loss keeps these writes waiting, so they must all succeed. */
async function writeAll(life: Life, home: Home, reported: readonly string[]): Promise<unknown> {
  life.note(`  ${home.id} writes, knowing that ${reported.join()} is lost`);
  if (life.hasRepo(home.id)) {
    const { hash = "" } = change(life, home.id);
    life.observer.addEdit(life.observer.knowledgeOf(home, reported), "an edit amid a loss", hash);
    await life.app(home.id).save();
  }
  return Promise.all([
    encryptMark(life, home, { reported }),
    orderMarks(life, home, home.id, { reported }),
  ]);
}

function isAtRest(life: Life): boolean {
  const { faults, model, callers, devices } = life;
  return faults.size === 0 && !model.isChanging && callers.length === devices.length;
}

/** The writes run inside a question to a user, so `finish` reports their failure. */
class Writes {
  #outcome: Promise<PromiseSettledResult<unknown>[]> | undefined;

  /** Starts the writes at the first call. Resolves with the user's late yes. */
  async hesitate(life: Life, on: string, reported: readonly string[]): Promise<true> {
    this.#outcome ??= Promise.allSettled([writeAll(life, life.home(on), reported)]);
    await life.world.sleep(HESITATION);
    return true;
  }

  async finish({ world, devices }: Life): Promise<void> {
    for (const id of devices) world.device(id).policy = {};
    const [outcome] = await world.run(
      this.#outcome ?? Promise.reject(new Error("no user was asked")),
    );
    if (outcome?.status === "rejected") throw outcome.reason;
  }
}

/** The device that reports the loss writes while the others' users decide. */
const writeAmidReport: Plan = (life, { status }) => {
  const [on = "", gone = "", ...others] = life.shuffled(life.devices);
  const isStranding = status.keys.some(
    (key) => holdersOf(key).filter((id) => id !== gone).length < key.threshold,
  );
  if (others.length === 0 || isStranding || !isAtRest(life)) return undefined;
  return async () => {
    const writes = new Writes();
    life.remember();
    life.note(`lose ${gone}`);
    life.lose(gone);
    await life.world.settle();
    for (const id of others)
      life.world.device(id).policy = { change: () => writes.hesitate(life, on, [gone]) };
    await insist(life, reporting(life, on, gone, false));
    await writes.finish(life);
    life.model.dropUnreadable();
    await checkNumbers(life, on);
  };
};

function untilCommitted(home: Home): Promise<void> {
  return new Promise((resolve) => {
    const look = async (): Promise<void> => {
      if ((await home.status()).recoveries.every(({ state }) => state !== "committed")) return;
      stop();
      resolve();
    };
    const stop = home.account.agent.ledger.subscribe(() => queueMicrotask(() => void look()));
    void look();
  });
}

/** A surviving device writes once its status shows the recovery as committed, and before its user accepts that. */
const writeAmidRecovery: Plan = (life, { all }) => {
  const [on = "", gone] = life.shuffled(life.devices);
  const status = isAtRest(life) ? all.get(on) : undefined;
  const prospect = status && prospectOf(life, on, status);
  if (gone === undefined || prospect?.isPromised !== true || prospect.isContested) return undefined;
  return async () => {
    const writes = new Writes();
    life.remember();
    life.note(`lose ${gone}`);
    life.lose(gone);
    const committed = untilCommitted(life.home(on));
    life.world.device(on).policy = {
      recovery: () => committed.then(() => writes.hesitate(life, on, [gone])),
    };
    await recover(life, { prospect, gone: [gone], attendance: "together" });
    await writes.finish(life);
  };
};

export const amidLosses = {
  writeAmidReport: {
    weight: 6,
    isUndisturbed: true,
    closesOwnSubject: true,
    plan: writeAmidReport,
  },
  writeAmidRecovery: {
    weight: 4,
    isUndisturbed: true,
    closesOwnSubject: true,
    plan: writeAmidRecovery,
  },
} satisfies Record<string, Operation>;
