/** Steps that are kept or undone apart from their session: in optional calls, and optional messages. */
import { describe, expect, it } from "vitest";
import type { ProtocolError } from "../../../dsl/index.ts";
import { doubtOf } from "../../../runtime/index.ts";
import { firstQuote } from "../../fixtures/protocols/saga/generated/first-quote.protocol.ts";
import { firstRoom } from "../../fixtures/protocols/saga/generated/first-room.protocol.ts";
import { lastOffer } from "../../fixtures/protocols/saga/generated/last-offer.protocol.ts";
import { leadRoom } from "../../fixtures/protocols/saga/generated/lead-room.protocol.ts";
import { maybeRoom } from "../../fixtures/protocols/saga/generated/maybe-room.protocol.ts";
import { tryBooking } from "../../fixtures/protocols/saga/generated/try-booking.protocol.ts";
import { tryHandover } from "../../fixtures/protocols/saga/generated/try-handover.protocol.ts";
import { World } from "../device/world/world.ts";

const never = () => new Promise<never>(() => undefined);
const PAIR = { agency: "a", hotel: "b" };
const FAMILY = { agency: "a", hotel: ["b", "c", "d"] };

type Cast = Record<string, string | string[]>;

class Trip {
  readonly world = new World();
  readonly booked = new Set<string>();
  readonly undone: string[] = [];
  readonly saw: unknown[] = [];
  /** Runs after a booking, or in its place if it throws. */
  readonly hooks = new Map<string, () => unknown>();
  readonly #cards: Record<string, string> = {};
  readonly #protocol: unknown;
  readonly #cast: Cast;
  readonly #names: string[];

  constructor(protocol: unknown, cast: Cast) {
    [this.#protocol, this.#cast, this.#names] = [protocol, cast, Object.values(cast).flat()];
  }

  async open(kind: string) {
    if (kind === "account") await this.world.account(this.#names);
    else
      for (const name of this.#names)
        this.#cards[name] = await (await this.world.account([name])).card();
    for (const name of this.#names) this.#handle(name);
    await this.world.settle();
    return this;
  }

  start() {
    const [first = ""] = this.#names;
    const home = this.world.home(first);
    const idOf = (name: string) => (name === first ? home.id : (this.#cards[name] ?? name));
    const participants = Object.fromEntries(
      Object.entries(this.#cast).map(([role, who]) => [
        role,
        typeof who === "string" ? idOf(who) : who.map(idOf),
      ]),
    );
    return home.start(this.#protocol as never, { participants, ...this.#own(first) } as never);
  }

  /** Returns how to let the action answer. */
  stall(name: string) {
    let answer = (): void => undefined;
    const stalled = new Promise<void>((resolve) => (answer = resolve));
    this.hooks.set(name, () => stalled);
    return answer;
  }

  /** Starts the session, and takes a device offline while the action runs. */
  async cutOff(name: string, during: string) {
    const answer = this.stall(during);
    const run = this.start();
    await this.world.until(() => this.booked.has(during));
    await this.world.pass(1);
    this.world.offline(name);
    answer();
    return run;
  }

  async restart(name: string) {
    if (this.world.device(name).home !== undefined) this.world.crash(name);
    this.world.online(name);
    await this.world.open(name);
    this.#handle(name);
  }

  errorsOf(name: string) {
    return this.world.device(name).errors as ProtocolError[];
  }

  #handle(name: string) {
    const own = { ...this.#own(name), onRun: () => undefined };
    this.world
      .home(name)
      .handle(this.#protocol as never, () => own as never, { with: ["contact"] });
  }

  #own(name: string) {
    const home = this.world.home(name);
    const isAlive = () => this.world.device(name).home === home;
    const book = async (step: string) => {
      const booking = `${step}@${name}`;
      const waiting = isAlive() ? this.hooks.get(booking)?.() : await never();
      this.booked.add(booking);
      await waiting;
      return booking;
    };
    const cancel = async (booking: string) => {
      if (!isAlive()) await never();
      this.undone.push(booking);
      this.booked.delete(booking);
    };
    const saw = async (value: unknown) => {
      this.saw.push(value);
      await this.hooks.get("Saw")?.();
    };
    if (this.#protocol !== lastOffer) return { inputs: { book, cancel, saw } };
    return name === "a"
      ? {}
      : { actions: { hotel: { Room: { run: () => book("Room"), undo: cancel } } } };
  }
}

const soldOut = () => {
  throw new Error("sold out");
};

describe.each(["account", "contacts"])("(%s)", (kind) => {
  const open = (protocol: unknown, cast: Cast = PAIR) => new Trip(protocol, cast).open(kind);

  describe("an optional call", () => {
    it("keeps its steps when it succeeds", async () => {
      const trip = await open(tryBooking);
      await trip.world.run(trip.start().result);
      await trip.restart("b");
      await trip.world.pass(60);
      expect([trip.saw, trip.booked.size, trip.world.errors]).toEqual([["paid"], 3, []]);
    });

    it("is undone by all roles while the caller continues", async () => {
      const trip = await open(tryBooking);
      trip.hooks.set("Pay@a", soldOut).set("Saw", never);
      trip.start();
      await trip.world.pass(5);
      expect([trip.saw, trip.undone.toSorted()]).toEqual([[undefined], ["Hold@a", "Room@b"]]);
    });

    it.each([false, true])(
      "is kept by a role that missed its last message (restart: %s)",
      async (restarts) => {
        const trip = await open(tryBooking);
        const run = await trip.cutOff("b", "Pay@a");
        await trip.world.run(run.result);
        await trip.world.pass(60);
        if (restarts) await trip.restart("b");
        else trip.world.online("b");
        await trip.world.pass(120);
        expect([trip.saw, trip.booked.size, trip.undone]).toEqual([["paid"], 3, []]);
        expect(trip.errorsOf("b")).toMatchObject([{ reason: "CompletedElsewhere" }]);
      },
    );

    it.each([false, true])(
      "is undone by a role that timed out only once it hears of the failure (restart: %s)",
      async (restarts) => {
        const trip = await open(tryBooking);
        trip.hooks.set("Pay@a", () => (trip.world.offline("b"), soldOut()));
        await trip.world.run(trip.start().result);
        await trip.world.pass(60);
        expect([...trip.booked]).toEqual(["Room@b"]);
        if (restarts) await trip.restart("b");
        else trip.world.online("b");
        await trip.world.pass(120);
        expect([...trip.booked]).toEqual([]);
      },
    );

    it("fails for a role that had finished, when a peer's last action throws", async () => {
      const trip = await open(tryHandover);
      trip.hooks.set("Key@b", soldOut);
      await trip.world.run(trip.start().result);
      await trip.world.pass(5);
      expect([trip.saw, trip.undone, trip.world.errors]).toEqual([[undefined], ["Hold@a"], []]);
    });

    /** The agency completes, in doubt about the call. */
    async function withoutHotel() {
      const trip = await open(tryHandover);
      trip.hooks.set("Key@b", never);
      const run = trip.start();
      await trip.world.until(() => trip.booked.has("Key@b"));
      trip.world.crash("b");
      await trip.world.run(run.result);
      await trip.world.pass(5);
      expect([trip.saw, trip.undone]).toEqual([[undefined], []]);
      expect(trip.errorsOf("a").map(doubtOf)).toMatchObject([{ steps: [{ step: "Hold" }] }]);
      return trip;
    }

    it("can be settled by the application", async () => {
      const trip = await withoutHotel();
      doubtOf(trip.errorsOf("a")[0])?.settle("undo");
      await trip.world.pass(1);
      expect(trip.undone).toEqual(["Hold@a"]);
    });

    it("is undone when a peer that was gone is back, also after a restart", async () => {
      const trip = await withoutHotel();
      await trip.restart("a");
      trip.hooks.clear();
      await trip.restart("b");
      await trip.world.pass(120);
      expect(trip.undone.toSorted()).toEqual(["Hold@a", "Key@b"]);
    });
  });

  it("undoes a member's session that completed, but that the collector did not count", async () => {
    const trip = await open(firstQuote, FAMILY);
    const answers = ["Room@c", "Room@d"].map((each) => trip.stall(each));
    await trip.cutOff("b", "Room@b");
    await trip.world.pass(1);
    for (const answer of answers) answer();
    await trip.world.pass(30);
    trip.world.online("b");
    await trip.world.pass(120);
    expect([trip.saw, trip.undone]).toEqual([
      [[...trip.booked]],
      expect.arrayContaining(["Room@b"]),
    ]);
  });

  describe("an optional message", () => {
    it.each([
      ["inline", maybeRoom],
      ["passed", lastOffer],
    ])("is kept if it was counted (%s)", async (_, protocol) => {
      const trip = await open(protocol);
      await trip.world.run(trip.start().result);
      await trip.world.pass(60);
      expect([[...trip.booked], trip.world.errors]).toEqual([["Room@b"], []]);
    });

    it.each([
      ["after the receiver's end", 60],
      ["during the receiver's next action", 0],
    ])("is undone if it arrives %s", async (_, seconds) => {
      const trip = await open(maybeRoom);
      const answer = trip.stall("Saw");
      await trip.cutOff("b", "Room@b");
      await trip.world.until(() => trip.saw.length > 0);
      if (seconds > 0) answer();
      await trip.world.pass(seconds);
      expect(trip.undone).toEqual([]);
      trip.world.online("b");
      await trip.world.pass(60);
      answer();
      await trip.world.pass(30);
      expect([trip.saw, trip.undone, trip.world.errors]).toEqual([[undefined], ["Room@b"], []]);
    });

    it("is undone after a restart of its sender", async () => {
      const trip = await open(lastOffer);
      await trip.cutOff("b", "Room@b");
      await trip.world.pass(60);
      expect(trip.undone).toEqual([]);
      await trip.restart("b");
      await trip.world.pass(120);
      expect(trip.undone).toEqual(["Room@b"]);
    });

    it("is undone outside a quorum, although the collector has received it", async () => {
      const trip = await open(firstRoom, FAMILY);
      const answers = ["Room@c", "Room@d", "Saw"].map((each) => trip.stall(each));
      trip.start();
      for (const answer of answers) await trip.world.pass(2).then(answer);
      await trip.world.pass(30);
      expect([trip.saw, [...trip.booked]]).toEqual([[["Room@b"]], ["Room@b"]]);
      expect([trip.undone.toSorted(), trip.world.errors]).toEqual([["Room@c", "Room@d"], []]);
    });

    it.each([
      [0, ["Room@a"]],
      [60, []],
    ])("of a leader that is offline for %i s follows the vote", async (seconds, kept) => {
      const trip = await open(leadRoom, { hotel: ["a", "b", "c"] });
      await trip.cutOff("a", "Room@a");
      await trip.world.pass(seconds);
      trip.world.online("a");
      await trip.world.pass(120);
      expect([trip.saw[0], [...trip.booked]]).toEqual([kept[0], kept]);
    });
  });
});
