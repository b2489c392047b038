/** A keyed interrupt stops a loop of instalments at the time at which it was stored, however late the roles run. */
import { describe, expect, vi } from "vitest";
import { accepted } from "../../../../dsl/model/action.ts";
import { ask } from "../../../../hosts/server/index.ts";
import { course } from "../../../contracts/course/generated/course.protocol.ts";
import { dues } from "../../../contracts/course/generated/dues.protocol.ts";
import { sized } from "../../../seed.ts";
import type { StoreName } from "../cluster.ts";
import { ANY_STORE, usePostgres } from "../cluster.ts";
import { DAY, officeOf } from "./office.ts";

usePostgres();

const DATES = [10, 20, 30, 40];
const params = { days: DATES.map((day) => new Date(day * DAY * 1000)) };
const PAYERS = { school: course, pupil: dues };
const CAUSES = ["an outage", "a bad deployment", "a stalled payment"] as const;

interface Plot {
  readonly payer: keyof typeof PAYERS;
  readonly cause: (typeof CAUSES)[number];
  /** The day on which `Stop` is stored. The roles can run again on day 45, or at once after an outage. */
  readonly stop: number;
  /** The seconds that each payment takes. */
  readonly seconds: number;
}

/** Returns the iterations that were paid. */
async function play(store: StoreName, { payer, cause, stop, seconds }: Plot): Promise<number[]> {
  const paid: number[] = [];
  let isBankDown = cause === "a stalled payment";
  const take = (length: number): Promise<void> =>
    new Promise((end) => office.cluster.time.at(office.cluster.time.epoch() + length, end));
  const Share = async ({ turn }: { turn: number }): Promise<number> => {
    if (isBankDown) throw new Error("down");
    if (seconds > 0) await take(seconds);
    return paid.push(turn);
  };
  const protocol = PAYERS[payer];
  const paying = { Share, Refund: () => 0 };
  // While the school checks a payment, the pupil is already in the next race.
  const checking = { Share: { accept: () => take(1).then(() => accepted) } };
  const actions =
    payer === "school"
      ? { school: paying, pupil: { Stop: ask } }
      : { school: checking, pupil: { ...paying, Stop: ask } };
  const onOrphan = vi.fn<(orphan: object) => void>();
  const options = { actions, onOrphan, onFailure: "stall", retention: "60d" } as const;
  const office = await officeOf(store, protocol, options);
  const catchUp = (): Promise<unknown> => office.cluster.pass(4 * seconds + 10);
  await office.service.start({ id: "s", params });
  await office.cluster.pass(5);
  const deployed = cause === "a bad deployment" ? { actions: () => decodeURI("%") } : {};
  await office.restart(deployed, protocol, stop * DAY);
  await Promise.all([office.service.answer("s", "Stop", "moving away", { key: "k" }), catchUp()]);
  await office.restart({}, protocol, (45 - stop) * DAY);
  isBankDown = false;
  await Promise.all([office.service.retry("s"), catchUp()]);
  expect(await office.service.list()).toEqual([]);
  expect(await office.service.result("s")).toBe(0);
  expect(onOrphan).not.toHaveBeenCalled();
  return paid;
}

const PLOTS = (["school", "pupil"] as const).flatMap((payer) =>
  CAUSES.flatMap((cause): Plot[] => [
    { payer, cause, stop: 25, seconds: 0 },
    ...sized([], [5, 15, 25, 35]).map((stop) => ({ payer, cause, stop, seconds: 100 })),
    ...sized([], [5, 15, 35]).map((stop) => ({ payer, cause, stop, seconds: 0 })),
  ]),
);

describe.each(ANY_STORE)("with a store in %s", (store, test) => {
  test("the error of a cancellation says that it skips the refund", async () => {
    const actions = { school: { Share: () => 1, Refund: () => 0 }, pupil: { Stop: ask } };
    const office = await officeOf(store, course, { actions });
    await office.service.start({ id: "s", params });
    await office.restart({}, course, 15 * DAY);
    await office.cluster.pass(5);
    await office.service.cancel("s");
    await expect(office.service.result("s")).rejects.toThrow("not even a refund");
    await office.cluster.pass();
    expect(office.cluster.errors.map(String)).toEqual([
      expect.stringContaining("not even a refund"),
      expect.stringContaining("after a commit point. These effects stay: 'Share' by school"),
    ]);
  });

  for (const plot of PLOTS) {
    const { payer, cause, stop, seconds } = plot;
    test(`after ${cause}, the ${payer} pays what was due by a Stop on day ${stop}, in ${seconds} s each`, async () => {
      const due = DATES.flatMap((day, turn) => (day < stop ? turn : []));
      expect(await play(store, plot)).toEqual(due);
    });
  }
});
