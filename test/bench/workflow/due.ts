/** Sessions whose timers all end in one second, with the default limits. Most are woken long after the next step's `within` of 10 s. */
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { serve } from "../../../hosts/server/index.ts";
import type { TimeSource } from "../../../runtime/index.ts";
import { virtualClock, wallClock } from "../../../runtime/index.ts";
import { lodging } from "../../contracts/calendar/generated/lodging.protocol.ts";
import { AT_ONCE } from "./office.ts";

const COUNT = Number(process.env["DUE"] ?? 5000);
const STAY_SECONDS = 3 * 86_400;
/** The second service is up before the timers end. */
const LEAD_SECONDS = 5;

export async function benchDue(store: string): Promise<string> {
  const calls = { payouts: 0, refunds: 0 };
  const platform = {
    Charge: { run: () => 1, undo: () => void (calls.refunds += 1) },
    Payout: () => (calls.payouts += 1),
  };
  const open = (time: TimeSource) =>
    serve(lodging, { store, time, role: ["guest", "platform"], actions: { platform } });
  // The clock stands still while the sessions start, and then runs in real time.
  const starter = open(virtualClock());
  for (let first = 0; first < COUNT; first += AT_ONCE) {
    const length = Math.min(AT_ONCE, COUNT - first);
    await Promise.all(Array.from({ length }, (_, at) => starter.start({ id: `${first + at}` })));
  }
  while ((await starter.list()).some(({ running }) => running !== undefined)) await sleep(100);
  await starter.close();
  const time = clockFrom(STAY_SECONDS - LEAD_SECONDS);
  const service = open(time);
  await service.ready;
  while (service.sessions > 0) await sleep(100);
  const seconds = time.epoch() - STAY_SECONDS;
  const ended = await service.list({ ended: true });
  await service.close();
  const completed = ended.filter(({ error }) => error === undefined).length;
  assert.deepEqual({ completed, ...calls }, { completed: COUNT, payouts: COUNT, refunds: 0 });
  return `${completed} of ${COUNT} completed, the last after ${seconds} s`;
}

function clockFrom(second: number): TimeSource {
  const real = wallClock({ epochMs: 1000 });
  const shift = real.epoch() - second;
  return {
    ...real,
    epoch: () => real.epoch() - shift,
    at: (epoch, callback, order) => real.at(epoch + shift, callback, order),
  };
}
