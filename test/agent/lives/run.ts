/** Runs a life. A seed determines it, and a failure lists everything that the owner did. */
import { createAccount } from "../../../agent/index.ts";
import { changes } from "./changes.ts";
import { disasters } from "./disasters.ts";
import { everyday } from "./everyday.ts";
import { injectFault } from "./faults.ts";
import { check } from "./invariants.ts";
import { Life } from "./life.ts";
import type { Operation } from "./life.ts";

const operations = { ...everyday, ...changes, ...disasters };
export type OperationName = keyof typeof operations;

const weighted = Object.values<Operation>(operations).flatMap((operation) =>
  Array.from({ length: operation.weight }, () => operation),
);

/** Sets up an account, draws operations and faults, and ends with a recovery if `status()` promises one. */
export function randomLife(seed: number, length: number): Promise<readonly string[]> {
  return live(seed, async (life) => {
    const { chance } = life;
    for (let more = chance.between(0, 2); more > 0; more -= 1)
      await perform(life, operations.addDevice);
    for (let more = life.pick([0, 1, 1, 2, 2, 3]); more > 0; more -= 1)
      await perform(life, operations.addGuardian);
    for (const name of ["makeKey", "entrust", "derive", "encrypt"] as const)
      await perform(life, operations[name]);
    for (let done = 0; done < length;) if (await perform(life, life.pick(weighted), 0.4)) done += 1;
    await perform(life, operations.recoverAll);
  });
}

/** The same checks, for given operations without faults. */
export function scriptedLife(
  seed: number,
  script: readonly OperationName[],
): Promise<readonly string[]> {
  return live(seed, async (life) => {
    for (const name of script)
      if (!(await perform(life, operations[name]))) throw new Error(`${name} is not possible`);
  });
}

/** Returns whether the operation was possible. Half of the faults last into the next operation. */
async function perform(
  life: Life,
  { plan, isDisaster }: Operation,
  faultRate: number = 0,
): Promise<boolean> {
  if (
    life.repairs.length > 0 &&
    (isDisaster === true || life.world.device(life.reference.id).home === undefined)
  )
    await check(life);
  const run = plan(life, await life.reference.status());
  if (run === undefined) return false;
  life.cancel = new AbortController();
  if (life.chance.happens(faultRate)) injectFault(life);
  await run();
  if (isDisaster === true || life.repairs.length === 0 || life.chance.happens(0.5))
    await check(life);
  return true;
}

async function live(seed: number, body: (life: Life) => Promise<void>): Promise<readonly string[]> {
  const life = new Life(seed);
  const { world, log } = life;
  try {
    const id = life.newName("device");
    await world.run(createAccount(world.device(id).options(), id, "ws://relay.invalid"));
    await world.run(life.open(id));
    await body(life);
    return log;
  } catch (cause) {
    throw new Error([`life ${seed}: ${String(cause)}`, ...log, ...world.errors].join("\n"), {
      cause,
    });
  } finally {
    for (const id of world.devices.keys()) world.crash(id);
  }
}
