/** Each fault affects one open member, and ends by itself after a while. Nothing ends it early. */
import { accepted, rejected } from "../../../../dsl/index.ts";
import type { Verdict } from "../../../../dsl/index.ts";
import { DAY, HOUR } from "../world/world.ts";
import type { Fault, FaultKind, Life } from "./life.ts";

type SuddenFault = Exclude<FaultKind, "closes">;

/** Returns how to end the fault. */
type Start = (life: Life, id: string) => () => unknown;

function answerWith({ world }: Life, id: string, answer: () => Promise<boolean>): () => void {
  const verdict = async (): Promise<Verdict> =>
    (await answer()) ? accepted : rejected("No", "the user refuses");
  const device = world.device(id);
  device.policy = {
    change: answer,
    recovery: answer,
    derive: verdict,
    reshare: verdict,
    sign: verdict,
    link: verdict,
  };
  return () => void (device.policy = {});
}

function restarting(life: Life, id: string): () => Promise<void> {
  return async () => {
    const device = life.world.device(id);
    device.writesUntilCrash = Infinity;
    if (device.home === undefined && life.machines.has(id)) await life.start(id);
  };
}

const starts: Readonly<Record<SuddenFault, Start>> = {
  refuses: (life, id) =>
    answerWith(life, id, async () => {
      life.model.hasRefused = true;
      if (life.world.device(id).questions.at(-1)?.kind === "recovery") life.model.refusers.add(id);
      return false;
    }),
  "answers late": (life, id) => {
    const waiting: ((answer: boolean) => void)[] = [];
    const reset = answerWith(life, id, () => new Promise((resolve) => waiting.push(resolve)));
    return () => {
      reset();
      for (const answer of waiting) answer(true);
    };
  },
  "is offline": ({ world }, id) => {
    world.offline(id);
    return () => world.online(id);
  },
  "is off": (life, id) => {
    life.world.crash(id);
    return restarting(life, id);
  },
  crashes: (life, id) => {
    life.world.crash(id, life.chance.below(life.pick([10, 50, 200])));
    return restarting(life, id);
  },
  cancels: ({ world, chance, cancel }) => {
    void world.sleep(chance.below(5)).then(() => cancel.abort());
    return () => undefined;
  },
};

const KINDS: readonly SuddenFault[] = [
  "refuses",
  "answers late",
  "is offline",
  "is off",
  "crashes",
  "cancels",
];

export function injectFault(life: Life): void {
  if (life.healthy.length === 0) return;
  const [id, kind] = [life.pick(life.healthy), life.pick(KINDS)];
  const duration = kind === "cancels" ? 5 : life.pick([5, 20, 100, HOUR, 3 * DAY]);
  life.note(`fault for ${duration} epochs: ${kind === "cancels" ? "the caller" : id} ${kind}`);
  const end = starts[kind](life, id);
  addFault(life, id, kind, life.world.sleep(duration).then(end));
}

/** Any subset of the members closes during the next operation, some past a lease, an expiry or the relay's retention. */
export function injectClosings(life: Life): void {
  for (const id of life.healthy.filter(() => life.chance.happens(0.45))) {
    const duration = life.pick([5, 100, HOUR, 3 * DAY, 22 * DAY, 35 * DAY]);
    life.note(`fault for ${duration} epochs: ${id} will close`);
    const closed = life.closeSoon(id, life.pick([1, 3, 10]));
    const ended = closed.then(() => life.world.sleep(duration)).then(restarting(life, id));
    addFault(life, id, "closes", ended);
  }
}

function addFault(life: Life, id: string, kind: FaultKind, ended: Promise<unknown>): void {
  const fault: Fault = { id, kind, isOver: false, ended };
  // `clearEndedFaults` reports a failure.
  void Promise.allSettled([fault.ended]).then(() => (fault.isOver = true));
  life.faults.add(fault);
}

/** Stops making allowances for the faults that are over, once the members have had time to reconnect. */
export async function clearEndedFaults(life: Life): Promise<void> {
  life.cancel = new AbortController();
  const ended = [...life.faults].filter(({ isOver }) => isOver);
  if (ended.length === 0) return;
  for (const fault of ended) await fault.ended;
  await life.world.settle();
  for (const fault of ended) life.faults.delete(fault);
}

/** The owner waits, and tries again later. */
export async function outlastFaults(life: Life): Promise<void> {
  await life.world.until(() => [...life.faults].every(({ isOver }) => isOver), 40 * DAY);
  await clearEndedFaults(life);
}
