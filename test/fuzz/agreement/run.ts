/** Runs one fuzzed program on devices with their own ledgers, and judges how it ended. */
import { setImmediate as drainMicrotasks } from "node:timers/promises";
import type { SignedEvent } from "../../../runtime/event/envelope.ts";
import { virtualClock } from "../../../runtime/index.ts";
import { Chance } from "../../../runtime/simulator/world/chance.ts";
import { keysOf, rosterOf } from "../../../runtime/simulator/world/keys.ts";
import { players } from "../play.ts";
import { givesUp } from "../steps.ts";
import type { Global } from "../steps.ts";
import { FuzzedDevice } from "./device.ts";
import { MOST_TURNS, Program, textOf } from "./program.ts";
import { STRIPPED } from "./schemas.ts";

interface Verdict {
  /** Starts with its kind and a colon. */
  readonly fault: string | undefined;
  readonly isCompleted: boolean;
  readonly restarts: number;
}

export async function runProgram(global: Global, seed: number): Promise<Verdict> {
  const participants = Object.fromEntries(
    Object.entries(players).filter(([role]) => role in global.roles),
  );
  const ids = Object.values(participants).flat();
  const [program, chance, time] = [
    new Program(global, seed),
    new Chance(seed, "run"),
    virtualClock(),
  ];
  const roster = rosterOf(ids.map((id) => keysOf(id, true)));
  const inFlight = new Set<readonly [FuzzedDevice, SignedEvent]>();
  const send = (event: SignedEvent): void => {
    program.noteSent(event.payload);
    if (Buffer.from(event.bytes).includes(STRIPPED))
      program.faults.push(`leak: a stripped field is in ${event.step}`);
    for (const device of devices) if (device.id !== event.author) inFlight.add([device, event]);
  };
  const devices = ids.map((id) => new FuzzedDevice(id, { program, roster, time, chance, send }));
  devices.forEach((device, index) => device.boot(index === 0 ? participants : undefined));
  const isBusy = (): boolean =>
    inFlight.size > 0 || devices.some(({ agent }) => agent === undefined);
  do {
    await drainMicrotasks();
    for (const device of devices)
      if (device.agent === undefined && chance.happens(0.4)) device.boot();
    for (const message of [...inFlight]) {
      const [{ agent }, { bytes }] = message;
      if (agent === undefined || chance.happens(0.3)) continue;
      inFlight.delete(message);
      agent.ledger.append(bytes);
    }
    await drainMicrotasks();
  } while (isBusy() || time.jump());
  program.checkValues(devices.map(({ results }) => results));
  const verdict: Verdict = {
    fault: program.faults[0] ?? faultAtEnd(global, devices),
    isCompleted: devices.every(({ results }) => results.length > 0),
    restarts: devices.reduce((sum, { crashes }) => sum + crashes, 0),
  };
  for (const device of devices) device.stop();
  return verdict;
}

function faultAtEnd(global: Global, devices: readonly FuzzedDevice[]): string | undefined {
  const results = new Set(devices.flatMap((device) => device.results.map(textOf)));
  if (results.size > 1) return `split: ${[...results].join(" and ")}`;
  const errors = devices.flatMap((device) => device.errors);
  const blaming = errors.find(({ blamed }) => blamed.length > 0);
  if (blaming !== undefined) return `blame: ${blaming.message}`;
  const stuck = devices.find(({ agent }) => agent?.playing.length !== 0);
  if (stuck !== undefined) return `hang: ${stuck.id} never ends`;
  const aborts = devices.flatMap(({ events }) =>
    events.filter(({ step }) => step.startsWith("aborted.")),
  );
  const isOutOfTurns = aborts.some(({ payload }) =>
    textOf(payload).includes(`limit of ${MOST_TURNS} `),
  );
  if (isOutOfTurns || devices.some(({ drifts, hasDeclined }) => drifts || hasDeclined))
    return undefined;
  const error = errors.find(({ code }) => code !== "Aborted");
  if (error !== undefined) return `error: ${error.message}`;
  // A device that only listens is not invited to a session that completed before it joined.
  const isExcused = ({ hasJoined }: FuzzedDevice): boolean => !hasJoined && results.size > 0;
  const unfinished = devices.find((device) => device.results.length === 0 && !isExcused(device));
  if (unfinished === undefined || (aborts.length > 0 && givesUp(global))) return undefined;
  return `unfinished: ${unfinished.id} has no result: ${textOf(aborts[0]?.payload)}`;
}
