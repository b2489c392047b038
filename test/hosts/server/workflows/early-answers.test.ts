/** Keyed answers that are stored before their steps are reached. */
import { describe, expect } from "vitest";
import { ask } from "../../../../hosts/server/index.ts";
import { enrolment } from "../../../contracts/course/generated/enrolment.protocol.ts";
import type { StoreName } from "../cluster.ts";
import { ANY_STORE, usePostgres } from "../cluster.ts";
import { DAY, officeOf } from "./office.ts";

usePostgres();

const START = 70 * DAY;
const STALLS = [
  ["Mail", 0],
  ["Mail", 100],
  ["Seat", 0],
  ["Seat", 100],
] as const;
const CANCELLATIONS = [
  [-1, "ill"],
  [0, "kept"],
  [2 * DAY, "kept"],
] as const;

/** The session stalls at `Mail`, before its race, or at `Seat`, inside it. The pupil pays at once. */
async function stalled(store: StoreName, stallsAt: "Mail" | "Seat", seatSeconds = 0) {
  let isDown = true;
  const action = (step: string, seconds: number) => async (): Promise<number> => {
    if (isDown && step === stallsAt) throw new Error("down");
    const { time } = office.cluster;
    if (seconds > 0) await new Promise<void>((end) => time.at(time.epoch() + seconds, end));
    return 7;
  };
  const school = { Mail: action("Mail", 0), Seat: action("Seat", seatSeconds) };
  const actions = { school, pupil: { Pay: ask, Cancel: ask } };
  const office = await officeOf(store, enrolment, { actions, onFailure: "stall" });
  const skipTo = (epoch: number) =>
    office.restart({}, enrolment, epoch - office.cluster.time.epoch());
  const params = { start: new Date(START * 1000) };
  await office.service.start({ id: "s", params, users: { pupil: "pia", school: "sam" } });
  await office.service.answer("s", "Pay", 90, { user: "pia", key: "pay" });
  const cancelAt = async (epoch: number) => {
    await skipTo(epoch);
    await office.service.answer("s", "Cancel", "ill", { user: "pia", key: "cancel" });
  };
  const retry = async () => {
    await skipTo(START + 5 * DAY);
    isDown = false;
    await Promise.all([office.service.retry("s"), office.cluster.pass(seatSeconds + 10)]);
    return office.service.result("s");
  };
  return Object.assign(office, { cancelAt, retry });
}

describe.each(ANY_STORE)("with a store in %s", (store, test) => {
  test("history has them for their senders, with the time at which they were stored", async () => {
    const office = await stalled(store, "Mail");
    await office.cancelAt(START + DAY);
    const early = [
      {
        role: "pupil",
        step: "Pay",
        turn: 0,
        value: 90,
        at: new Date(0),
        status: "early",
        user: "pia",
      },
      { step: "Cancel", value: "ill", at: new Date((START + DAY) * 1000), status: "early" },
    ];
    for (const filter of [{}, { user: "pia" }, { role: "pupil" }])
      expect(await office.service.history("s", filter)).toMatchObject(early);
    for (const filter of [{ user: "sam" }, { role: "school" }, { user: "eve" }])
      expect(await office.service.history("s", filter)).toEqual([]);
    await office.retry();
    const entries = await office.service.history("s", { user: "pia" });
    expect(entries.map(({ step, status }) => `${step} ${status}`)).toEqual(
      ["Mail", "Pay", "Seat", "End"].map((step) => `${step} counted`),
    );
  });

  for (const [step, seconds] of STALLS)
    for (const [late, result] of CANCELLATIONS)
      test(`after a stall at ${step}, an interrupt ${late} s after the other block's date gives ${result}, if Seat takes ${seconds} s`, async () => {
        const office = await stalled(store, step, seconds);
        await office.cancelAt(START + late);
        expect(await office.retry()).toBe(result);
      });
});
