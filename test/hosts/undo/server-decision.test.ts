/** When a server's end is the decision: what it waits for, and what its clients take for its failure. */
import { describe, expect, it } from "vitest";
import { booking } from "../../fixtures/protocols/saga/generated/booking.protocol.ts";
import { handover } from "../../fixtures/protocols/saga/generated/handover.protocol.ts";
import { maybeRoom } from "../../fixtures/protocols/saga/generated/maybe-room.protocol.ts";
import { quote } from "../../fixtures/protocols/saga/generated/quote.protocol.ts";
import { stalled, watched } from "../server/shop.ts";
import { temporaryFolder } from "../relay/harness.ts";
import { desk } from "./desk.ts";

const never = () => new Promise<never>(() => undefined);

describe.each([false, true])("a client's last action (store: %s)", (isStored) => {
  async function atKey() {
    const key = stalled<string>();
    const { open, join, ...rest } = desk(handover, { Key: key.run });
    const saved = Array<unknown>();
    const save = (result: unknown) => void saved.push(result);
    await open({ save, ...(isStored && { store: temporaryFolder() }) });
    const result = watched(join().result);
    await rest.until(() => key.calls > 0);
    await rest.pass(30);
    expect(saved).toEqual([]);
    return { ...rest, key, saved, result };
  }

  it("is awaited by a server that has a step to undo", async () => {
    const { key, until, result, saved, booked, orphans } = await atKey();
    key.resolve("");
    await until(() => result.value);
    expect([saved, [...booked], orphans]).toEqual([["Hold"], ["Hold", "Key"], []]);
  });

  it("undoes the server's steps if it fails", async () => {
    const { key, until, result, saved, booked, orphans } = await atKey();
    key.reject(new Error("no key"));
    await until(() => booked.size === 0 && result.error);
    expect([saved, orphans]).toEqual([[], []]);
  });
});

describe("a server without a store that reaches its closeTimeout", () => {
  async function closed(hooks: Record<string, () => unknown>, options: object = {}) {
    const { open, join, pass, booked, orphans } = desk(booking, hooks);
    const service = await open({ closeTimeout: 2, ...options });
    const result = watched(join().result);
    await pass(1);
    await Promise.all([service.close(), pass(15)]);
    expect(result.error).toMatchObject({ reason: "OutcomeUnknown" });
    return [[...booked], orphans.toSorted()];
  }

  it("undoes its finished steps, and so does its client", async () => {
    expect(await closed({ Pay: never })).toEqual([[], ["Pay unknown"]]);
  });

  it("gives a step to onOrphan if its undo takes too long", async () => {
    expect(await closed({ Pay: never, "undo Hold": never })).toEqual([
      ["Hold"],
      ["Hold answered", "Pay unknown"],
    ]);
  });

  it("undoes nothing while save may still succeed", async () => {
    expect(await closed({}, { save: never })).toEqual([
      ["Hold", "Room", "Pay"],
      ["Hold answered", "Pay answered", "Room answered"],
    ]);
  });
});

describe("a refusal", () => {
  it("makes a client undo if it says that the server has failed", async () => {
    const { open, join, pass, booked, orphans } = desk(booking, { Pay: never });
    const service = await open();
    const run = join();
    await pass(1);
    const [session] = await service.list();
    await service.cancel(session?.id ?? "");
    await pass(60);
    await expect(run.result).rejects.toMatchObject({ reason: "Cancelled" });
    expect([[...booked], orphans]).toEqual([[], []]);
  });

  it("does not otherwise, because the server may have completed", async () => {
    const room = stalled<string>();
    const { network, open, join, pass, booked, orphans } = desk(quote, { Room: room.run });
    const service = await open({ closeTimeout: 0 });
    const result = watched(join().result);
    await pass(1);
    network.hold("client");
    room.resolve("");
    await pass(1);
    network.isReachable = false;
    network.drop();
    await Promise.all([service.close(), pass(3)]);
    network.release("client");
    await open();
    network.isReachable = true;
    await pass(30);
    expect(result.error).toMatchObject({ reason: "OutcomeUnknown" });
    expect([[...booked], orphans]).toEqual([["Room"], ["Room answered"]]);
  });
});

describe.each([
  ["client", "agency", "hotel"],
  ["server", "hotel", "agency"],
] as const)("an optional message of the %s", (sender, serverRole, clientRole) => {
  it.each([
    [0, ["Room"]],
    [15, []],
  ])("that is %i s late is kept only if it was counted", async (seconds, kept) => {
    const room = stalled<string>();
    const { network, open, join, pass, booked, orphans, errors } = desk(maybeRoom, {
      Room: room.run,
    });
    await open({}, serverRole);
    const result = watched(join({}, clientRole).result);
    await pass(1);
    const receiver = sender === "client" ? "server" : "client";
    network.hold(receiver);
    room.resolve("");
    await pass(seconds);
    network.release(receiver);
    await pass(30);
    expect([[...booked], orphans, errors, result.error]).toEqual([kept, [], [], undefined]);
  });
});
