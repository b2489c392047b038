/** The CPU of one answer in a small and in a large session, which are answered in turns, with and without the cache. */
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { ask, serve } from "../../../hosts/server/index.ts";
import type { ServeLimits, WorkflowService } from "../../../hosts/server/index.ts";
import { median } from "../timing.ts";
import { diary } from "./generated/diary.protocol.ts";
import { interview } from "./generated/interview.protocol.ts";
import { survey } from "./generated/survey.protocol.ts";
import { vote } from "./generated/vote.protocol.ts";

type Service = Pick<WorkflowService, "prompts" | "close"> & {
  readonly answer: (id: string, step: "Say", value: number, options: object) => Promise<void>;
};

interface Shape {
  readonly name: string;
  readonly sizes: readonly number[];
  readonly open: (settings: { store: string; limits: ServeLimits }) => Service & {
    readonly begin: (id: string, size: number) => Promise<void>;
  };
}

/** The first round warms up. The smallest family has one member more than there are answers. */
const [ROUNDS, ANSWERS] = [4, 4];

const loop = {
  role: ["clerk", "person"],
  actions: {
    clerk: {
      "Fill | Ask | End": ({ turn, params }: { turn: number; params: { filled: number } }) =>
        turn < params.filled ? ("Fill" as const) : ("Ask" as const),
    },
    person: { Got: () => 1, Say: ask },
  },
} as const;

const SHAPES: readonly Shape[] = [
  {
    name: "a loop, at iterations",
    sizes: [10, 1000],
    open: (settings) => {
      const service = serve(interview, { ...loop, ...settings });
      return Object.assign(service, {
        begin: (id: string, filled: number) => service.start({ id, params: { filled } }),
      });
    },
  },
  {
    name: "a loop with checkpointEvery: 8, at iterations",
    sizes: [10, 1000],
    open: (settings) => {
      const service = serve(survey, { ...loop, ...settings });
      return Object.assign(service, {
        begin: (id: string, filled: number) => service.start({ id, params: { filled } }),
      });
    },
  },
  {
    name: "a stream, at iterations",
    sizes: [10, 1000],
    open: (settings) => {
      const service = serve(diary, { ...loop, ...settings });
      return Object.assign(service, {
        begin: (id: string, filled: number) => service.start({ id, params: { filled } }),
      });
    },
  },
  {
    name: "a family, with members",
    sizes: [5, 60],
    open: (settings) => {
      const actions = { chair: { Count: () => 1 }, member: { Say: ask } };
      const service = serve(vote, { role: ["chair", "member"], actions, ...settings });
      const users = (length: number) => ({ member: Array.from({ length }, (_, at) => `${at}`) });
      return Object.assign(service, {
        begin: (id: string, size: number) => service.start({ id, users: users(size) }),
      });
    },
  },
];

export async function benchGrowth(folder: string, print: (line: string) => void): Promise<void> {
  print(`CPU of one answer on SQLite, the median of ${(ROUNDS - 1) * ANSWERS}`);
  for (const [index, shape] of SHAPES.entries()) {
    print(`  ${shape.name} ${shape.sizes.join(" and ")}`);
    for (const cachedSessions of [500, 0]) {
      const store = join(folder, `${index}-${cachedSessions}`);
      const [small = 0, large = 0] = await measure(shape, store, { cachedSessions });
      const times = `${small.toFixed(1)} and ${large.toFixed(1)} ms (${(large / small).toFixed(1)} times)`;
      print(`    ${cachedSessions === 0 ? "at rest" : "cached"}: ${times}`);
    }
  }
}

async function measure(shape: Shape, store: string, limits: ServeLimits): Promise<number[]> {
  const service = shape.open({ store, limits });
  const sides = shape.sizes.map((size) => ({ size, costs: new Array<number>() }));
  for (let round = 0; round < ROUNDS; round += 1)
    for (const { size, costs } of sides) {
      const id = `${size}-${round}`;
      await service.begin(id, size);
      for (let answer = 0; answer < ANSWERS; answer += 1) costs.push(await answerMs(service, id));
    }
  await service.close();
  return sides.map(({ costs }) => median(costs.slice(ANSWERS)));
}

async function answerMs(service: Service, id: string): Promise<number> {
  for (;;) {
    // The garbage of the previous call is not counted.
    await sleep(100);
    const [prompt] = await service.prompts({ id, limit: 1 });
    if (prompt === undefined) continue;
    const { promptId, user } = prompt;
    const before = process.cpuUsage();
    await service.answer(id, "Say", 1, user === undefined ? { promptId } : { promptId, user });
    const { user: own, system } = process.cpuUsage(before);
    return (own + system) / 1000;
  }
}
