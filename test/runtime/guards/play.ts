/** Runs a choreography in the simulator: roles a and b on devices of those names, family v on x, y and z. */
import type { GlobalType } from "../../../dsl/model/global.ts";
import { many, one, type } from "../../../dsl/index.ts";
import type { Participants } from "../../../dsl/model/role.ts";
import type { ScriptsByRole, SignedEvent } from "../../../runtime/index.ts";
import { Simulation, trialOf } from "../../../runtime/simulator/index.ts";
import type { End } from "../../../runtime/simulator/index.ts";
import { scriptsOf as project } from "../../fuzz/play.ts";
import { GaveUp, Said } from "../scripts.ts";

export const head = { params: type<object>(), abort: GaveUp } as const;
export const ab = { ...head, roles: { a: one, b: one } } as const;
export const av = { ...head, roles: { a: one, v: many } } as const;
export const abv = { ...head, roles: { a: one, b: one, v: many } } as const;
export const said = { event: Said, payload: () => ({ text: "hi" }), within: 200 } as const;

export { project };

interface Options {
  readonly participants?: Participants;
  /** Device → the epoch at which it cancels. */
  readonly cancels?: Readonly<Record<string, number>>;
  readonly threshold?: number;
  readonly scripts?: ScriptsByRole;
  readonly faults?: (world: Simulation) => unknown;
}

export interface Played {
  readonly world: Simulation;
  readonly ends: readonly End[];
  /** Each role's error code, or "ok". */
  readonly codes: readonly string[];
  readonly blamed: readonly string[];
  /** The events of a step on a's ledger, in any session. */
  readonly written: (step: string) => readonly SignedEvent[];
}

export async function play(
  choreography: GlobalType<unknown>,
  options: Options = {},
): Promise<Played> {
  const cast = Object.keys(choreography.roles).map(
    (role) => [role, role === "v" ? ["x", "y", "z"] : role] as const,
  );
  const participants = { ...Object.fromEntries(cast), ...options.participants };
  const blamed = new Set<string>();
  const world = new Simulation(1, {
    notice: (notice) => void (notice.kind === "blamed" && blamed.add(notice.blame.device)),
  });
  world.addAccountWithDevices([...new Set(Object.values(participants).flat())]);
  const trial = trialOf({
    scripts: { ...project(choreography), ...options.scripts },
    begin: () => ({
      participants,
      cancels: ({ id }) => options.cancels?.[id],
      inputs: (_device, _time, keeper) => ({ keeper }),
    }),
  });
  const roles = await world.start(trial, options.threshold);
  await options.faults?.(world);
  const ends = await world.run(roles);
  const { ledger } = world.device("a");
  return {
    world,
    ends,
    codes: ends.map(({ error }) => error?.code ?? "ok"),
    blamed: [...blamed],
    written: (step) => ledger.sessions().flatMap((session) => ledger.events({ session, step })),
  };
}

export function all(count: number, code: string): readonly string[] {
  return Array.from({ length: count }, () => code);
}
