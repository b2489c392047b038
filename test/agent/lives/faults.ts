/** Each fault affects one member. It ends by itself after a while, or at the next check. */
import { accepted, rejected } from "../../../dsl/index.ts";
import type { Verdict } from "../../../dsl/index.ts";
import { DAY, HOUR } from "../world/world.ts";
import type { Life } from "./life.ts";

/** Returns how to end the fault. */
type Fault = (life: Life, id: string) => () => unknown;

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
    if (device.home === undefined && life.homes.has(id)) await life.open(id);
  };
}

const faults: Readonly<Record<string, Fault>> = {
  refuses: (life, id) =>
    answerWith(life, id, async () => {
      life.model.hasRefused = true;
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
  "is switched off": (life, id) => {
    life.world.crash(id);
    return restarting(life, id);
  },
  "crashes during a write": (life, id) => {
    life.world.crash(id, life.chance.below(life.pick([10, 50, 200])));
    return restarting(life, id);
  },
  "has the caller cancel": ({ world, chance, cancel }) => {
    void world.sleep(chance.below(5)).then(() => cancel.abort());
    return () => undefined;
  },
};

export function injectFault(life: Life): void {
  const id = life.pick([...life.homes.keys()]);
  const [name, fault] = life.pick(Object.entries(faults));
  const duration = life.pick([5, 20, 100, HOUR, 3 * DAY]);
  life.log.push(`fault for ${duration} epochs: ${id} ${name}`);
  const end = fault(life, id);
  let ending: Promise<unknown> | undefined;
  const repair = (): Promise<unknown> => (ending ??= Promise.resolve(end()));
  life.repairs.push(repair);
  // `Life.repair` reports a failure.
  void Promise.allSettled([life.world.sleep(duration).then(repair)]);
}
