/** Dates and interrupts on the hosts whose users close the application and come back. */
import { describe, expect, it } from "vitest";
import { ask } from "../../../index.ts";
import type { Prompt } from "../../../index.ts";
import { lodging } from "../../contracts/dates/generated/lodging.protocol.ts";
import { reservation } from "../../contracts/dates/generated/reservation.protocol.ts";
import { onClients, onHomes } from "./parties.ts";
import type { Booking, Parties } from "./parties.ts";

const [MINUTE, HOUR, DAY] = [60, 3600, 86_400];
const dateOf = (seconds: number): Date => new Date(seconds * 1000);
const everyone = (end: string) => ({ guest: end, host: end, platform: end });

async function promptFor({ screens, pass }: Parties, step: string): Promise<Prompt> {
  const find = () => screens.open.find((each) => each.step === step);
  await pass(MINUTE, () => find() !== undefined);
  const prompt = find();
  if (prompt === undefined) throw new Error(`${step} is not open: ${JSON.stringify(screens.ends)}`);
  return prompt;
}

async function answer(parties: Parties, step: string, value: unknown): Promise<void> {
  const prompt = await promptFor(parties, step);
  await Promise.all([prompt.answer(value), parties.pass(10)]);
}

async function endsBy({ screens, pass, now }: Parties, time: number): Promise<object> {
  await pass(time - now(), () => Object.keys(screens.ends).length === 3);
  return screens.ends;
}

/** The guest and the host are offline until that time. */
async function returnAt(parties: Parties, time: number): Promise<void> {
  for (const person of ["guest", "host"] as const) await parties.close(person);
  await parties.pass(time - parties.now());
  for (const person of ["guest", "host"] as const) await parties.reopen(person);
}

describe.each<[string, (booking: Booking) => Promise<Parties>]>([
  ["an account", (booking) => onHomes(false, booking)],
  ["contacts", (booking) => onHomes(true, booking)],
  ["clients with folders", onClients],
])("on %s", (_, start) => {
  /** The stay ends later than the head's `within` of seven days. */
  async function lodge() {
    const dates = { checkIn: 0, checkOut: 0 };
    const Done = ({ Cancel }: { Cancel?: string }) => Cancel ?? "stayed";
    const parties = await start({
      protocol: lodging,
      actions: { platform: { Done }, guest: { Cancel: ask }, host: { Accept: ask } },
      params: (now) => {
        Object.assign(dates, { checkIn: now + 8 * DAY, checkOut: now + 9 * DAY });
        return { checkIn: dateOf(dates.checkIn), checkOut: dateOf(dates.checkOut) };
      },
    });
    await answer(parties, "Accept", true);
    return { parties, ...dates };
  }

  async function reserve(): Promise<Parties> {
    const actions = { platform: { Fee: () => 20 }, guest: { Cancel: ask }, host: { Accept: ask } };
    const parties = await start({ protocol: reservation, actions });
    await promptFor(parties, "Cancel");
    return parties;
  }

  it("a prompt keeps its date, and the session ends at the date of its wait", async () => {
    const { parties, checkIn, checkOut } = await lodge();
    await returnAt(parties, checkIn - 5 * MINUTE);
    expect((await promptFor(parties, "Cancel")).deadline).toBe(checkIn * 1000);
    await answer(parties, "Cancel", "ill");
    await returnAt(parties, checkOut - 5 * MINUTE);
    expect(await endsBy(parties, checkOut - 1)).toEqual({});
    expect(await endsBy(parties, checkOut + MINUTE)).toEqual(everyone("ill"));
  });

  it("a guest who returns after the date is not asked", async () => {
    const { parties, checkOut } = await lodge();
    await promptFor(parties, "Cancel");
    await returnAt(parties, checkOut - 5 * MINUTE);
    await parties.pass(MINUTE, () => parties.screens.open.length > 0);
    expect(parties.screens.open).toEqual([]);
    expect(await endsBy(parties, checkOut + MINUTE)).toEqual(everyone("stayed"));
  });

  it("an interrupt stays open until the other block's date", async () => {
    const parties = await reserve();
    const checkIn = parties.now() + 3 * DAY;
    await answer(parties, "Accept", { checkIn: dateOf(checkIn) });
    await returnAt(parties, checkIn - 5 * MINUTE);
    expect((await promptFor(parties, "Cancel")).deadline).toBeUndefined();
    await answer(parties, "Cancel", "ill");
    expect(await endsBy(parties, checkIn)).toEqual(everyone("ill 20"));
  });

  it("an interrupt is over for a guest who returns after that date", async () => {
    const parties = await reserve();
    const checkIn = parties.now() + 3 * DAY;
    await answer(parties, "Accept", { checkIn: dateOf(checkIn) });
    await returnAt(parties, checkIn + 5 * MINUTE);
    expect(await endsBy(parties, checkIn + HOUR)).toEqual(everyone("arrived"));
    expect(parties.screens.open).toEqual([]);
  });

  it("an interrupt closes when the other block times out", async () => {
    const parties = await reserve();
    const deadline = parties.now() + DAY;
    await returnAt(parties, deadline - 5 * MINUTE);
    await promptFor(parties, "Cancel");
    expect(await endsBy(parties, deadline + MINUTE)).toEqual(everyone("Timeout"));
    expect(parties.screens.open).toEqual([]);
  });
});
