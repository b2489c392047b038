/** Simulated devices, one for each role, whose prompts a test answers by name. */
import type { Prompt } from "../../../dsl/application/prompt.ts";
import type { Protocol } from "../../../dsl/application/protocol.ts";
import type { Participants } from "../../../dsl/model/role.ts";
import { fleet } from "../../../runtime/simulator/testing.ts";

type Contract = Protocol<object, Participants, unknown, unknown, unknown, object>;

export type Rule = "peers" | "server";

/** With the server's rule, the first role in `actions` is the server's. */
export async function open(
  rule: Rule,
  protocol: unknown,
  actions: Record<string, object>,
  families: Participants = {},
  params?: object,
) {
  const contract = protocol as Contract;
  const participants = {
    ...Object.fromEntries(Object.keys(contract.scripts).map((role) => [role, role])),
    ...families,
  };
  const devices = fleet(...new Set(Object.values(participants).flat()));
  const server = rule === "server" && { server: Object.keys(actions)[0] ?? "" };
  const { runs } = await devices.start(contract, {
    participants,
    ...(params && { params }),
    actions,
    actionTimeout: 0,
    ...server,
  });
  /** By device: its result, or the reason of its error. */
  const ends: Record<string, unknown> = {};
  const all = Object.entries(runs);
  const prompts = (): readonly Prompt[] => all.flatMap(([, run]) => run["~progress"].open);
  for (const [device, run] of all)
    run.result.then(
      (result) => (ends[device] = result ?? "done"),
      (error: { reason: string }) => (ends[device] = error.reason),
    );
  await devices.skip(1);
  return {
    devices,
    skipTo: (epoch: number) => devices.skip(new Date(epoch * 1000)),
    runs,
    ends,
    prompts,
    asked: () =>
      prompts()
        .map(({ step }) => step)
        .toSorted(),
    orphans: () =>
      all.flatMap(([, run]) => run.orphans.map(({ step, status }) => `${step} ${status}`)),
    errors: () => all.flatMap(([, run]) => run.errors),
    async answer(step: string, value?: unknown) {
      const prompt = prompts().find((each) => each.step === step);
      if (prompt === undefined)
        throw new Error(`no prompt for ${step} is open: ${JSON.stringify(ends)}`);
      await Promise.all([prompt.answer(value), devices.skip(1)]);
    },
  };
}

/** Side effects that write their calls into one log. */
export function effects() {
  const log: string[] = [];
  const effect = (name: string, run: (context: never) => unknown = () => name) => ({
    run: (context: never) => (log.push(name), run(context)),
    undo: (answer: unknown) => void log.push(`undo ${String(answer)}`),
  });
  return { log, effect };
}
