/** A saga on whole `Home`s, in one account and between contacts. */
import { describe, expect, it } from "vitest";
import type { ProtocolError } from "../../../dsl/index.ts";
import { doubtOf } from "../../../runtime/index.ts";
import type { Service } from "../../fixtures/protocols/saga/choreography.ts";
import { saga } from "../../fixtures/protocols/saga/generated/saga.protocol.ts";
import { World } from "../device/world/world.ts";
import { sampled } from "../../seed.ts";

const NAMES = ["agency", "airline", "hotel"] as const;
const ALL = ["deposit", "fare", "flight to Oslo", "room in Oslo", "seat for Ann"];
const never = () => new Promise<never>(() => undefined);

type Hook = (what: string) => unknown;

class Trip {
  readonly world = new World();
  readonly log: string[] = [];
  readonly booked = new Set<string>();
  readonly keys = new Map<string, Set<string>>();
  readonly cards: Record<string, string> = {};
  /** Runs after the side effect, or in its place if it throws. */
  onBook: Hook = () => undefined;
  onCancel: Hook = () => undefined;

  static async open(kind: string) {
    const trip = new Trip();
    const { world, cards } = trip;
    if (kind === "account") await world.account(NAMES);
    else for (const name of NAMES) cards[name] = await (await world.account([name])).card();
    for (const name of NAMES) trip.handle(name);
    await world.settle();
    return trip;
  }

  /** Like a real process, one that has crashed does nothing more. */
  service(name: string): Service {
    const home = this.world.home(name);
    const isAlive = () => this.world.device(name).home === home;
    return {
      book: async (what, key) => {
        if (!isAlive()) return never();
        const waiting = this.onBook(what);
        this.keys.set(what, (this.keys.get(what) ?? new Set<string>()).add(key));
        this.booked.add(what);
        await waiting;
        return what;
      },
      cancel: async (booking) => {
        await (isAlive() ? this.onCancel(booking) : never());
        this.log.push(booking);
        this.booked.delete(booking);
      },
    };
  }

  handle(name: string) {
    const inputs = this.service(name);
    this.world
      .home(name)
      .handle(saga, () => ({ inputs, onRun: () => undefined }), { with: ["contact"] });
  }

  start() {
    const { airline = "airline", hotel = "hotel" } = this.cards;
    const home = this.world.home("agency");
    return home.start(saga, {
      participants: { agency: home.id, airline, hotel },
      params: { city: "Oslo" },
      inputs: this.service("agency"),
    });
  }

  /** Starts the trip, and stops it inside the action that books `what`. */
  async stallAt(what: string) {
    let answer = (): void => undefined;
    this.onBook = (each) => each === what && new Promise<void>((resolve) => (answer = resolve));
    const run = this.start();
    await this.world.until(() => this.booked.has(what));
    this.onBook = () => undefined;
    return { run, answer };
  }

  async reopen(name: string) {
    await this.world.open(name);
    this.handle(name);
  }

  errorsOf(name: string) {
    return this.world.device(name).errors as ProtocolError[];
  }
}

const soldOut = (failing: string) => (what: string) => {
  if (what === failing) throw new Error("sold out");
};

describe.each(["account", "contacts"])("a saga (%s)", (kind) => {
  it("keeps its bookings when it succeeds", async () => {
    const trip = await Trip.open(kind);
    await trip.world.run(trip.start().result);
    await trip.world.pass(120);
    expect([[...trip.booked].toSorted(), trip.world.errors]).toEqual([ALL, []]);
  });

  it("undoes the steps of roles that had finished, when the last action fails", async () => {
    const trip = await Trip.open(kind);
    trip.onBook = soldOut("fare");
    await expect(trip.world.run(trip.start().result)).rejects.toMatchObject({
      reason: "ActionFailed",
    });
    await trip.world.pass(5);
    expect([[...trip.booked], trip.log.length, trip.world.errors]).toEqual([[], 4, []]);
    expect(trip.log.filter((each) => /seat|flight/.test(each))).toEqual([
      "flight to Oslo",
      "seat for Ann",
    ]);
  });

  it("undoes an action that answers after the cancellation first", async () => {
    const trip = await Trip.open(kind);
    const { run, answer } = await trip.stallAt("flight to Oslo");
    run.cancel();
    await trip.world.pass(5);
    answer();
    await trip.world.pass(5);
    expect(trip.log).toEqual(["flight to Oslo", "seat for Ann"]);
  });

  it("does not wait for ever for an action that hangs", async () => {
    const trip = await Trip.open(kind);
    const { run, answer } = await trip.stallAt("flight to Oslo");
    run.cancel();
    await trip.world.pass(60);
    expect(trip.log).toEqual(["seat for Ann"]);
    answer();
    await trip.world.pass(5);
    expect([...trip.booked]).toEqual([]);
  });

  it.each(
    sampled(
      6,
      ALL.flatMap((what) => NAMES.map((name) => [name, what] as const)),
    ),
  )(
    "leaves nothing booked if %s crashes during the %s, and the session ends meanwhile",
    async (name, what) => {
      const trip = await Trip.open(kind);
      const { run, answer } = await trip.stallAt(what);
      trip.world.crash(name);
      if (name === "agency") await trip.reopen(name).then(() => (trip.onBook = soldOut("fare")));
      else run.cancel();
      answer();
      await trip.world.pass(100);
      if (name !== "agency") await trip.reopen(name);
      await trip.world.pass(100);
      const isKept = name === "agency" && what === "fare";
      expect([...trip.booked].filter((each) => !isKept || each !== "fare")).toEqual([]);
      expect([...trip.keys.values()].filter(({ size }) => size > 1)).toEqual([]);
    },
  );

  it("continues after a crash between two undos, and repeats none", async () => {
    const trip = await Trip.open(kind);
    trip.onBook = soldOut("room in Oslo");
    trip.onCancel = (booking) => booking === "seat for Ann" && never();
    trip.start();
    await trip.world.until(() => trip.log.length > 0);
    await trip.world.pass(1);
    trip.world.crash("airline");
    trip.onCancel = () => undefined;
    for (let restarts = 0; restarts < 2; restarts += 1) {
      await trip.reopen("airline");
      await trip.world.pass(30);
      await trip.world.close("airline");
    }
    expect([trip.log, trip.world.errors]).toEqual([["flight to Oslo", "seat for Ann"], []]);
  });

  it("retries and reports an undo that throws, and keeps the order", async () => {
    const trip = await Trip.open(kind);
    trip.onBook = soldOut("room in Oslo");
    trip.onCancel = soldOut("flight to Oslo");
    trip.start();
    await trip.world.pass(100);
    expect(trip.log).toEqual([]);
    expect(trip.errorsOf("airline").length).toBeGreaterThan(4);
    expect(trip.errorsOf("airline")[0]).toMatchObject({
      reason: "Orphaned",
      where: { step: "Flight" },
      cause: new Error("sold out"),
    });
    trip.onCancel = () => undefined;
    await trip.world.pass(200);
    expect(trip.log).toEqual(["flight to Oslo", "seat for Ann"]);
  });

  it.each(NAMES)("leaves nothing booked if the disk of %s is full when it fails", async (name) => {
    const trip = await Trip.open(kind);
    const { answer } = await trip.stallAt("deposit");
    trip.world.device(name).failsWrite = () => true;
    trip.onBook = soldOut("fare");
    answer();
    await trip.world.pass(30);
    trip.world.device(name).failsWrite = () => false;
    await trip.world.pass(300);
    expect([...trip.booked]).toEqual([]);
  });

  it.each(NAMES)("leaves nothing booked if the disk of %s is full at a cancel", async (name) => {
    const trip = await Trip.open(kind);
    const { run, answer } = await trip.stallAt("deposit");
    trip.world.device(name).failsWrite = () => true;
    run.cancel();
    answer();
    await trip.world.pass(30);
    trip.world.device(name).failsWrite = () => false;
    await trip.world.pass(300);
    expect([...trip.booked]).toEqual([]);
  });

  it("reports an undo that hangs, and calls it again", async () => {
    const trip = await Trip.open(kind);
    trip.onBook = soldOut("flight to Oslo");
    trip.onCancel = never;
    trip.start();
    await trip.world.pass(30);
    trip.onCancel = () => undefined;
    await trip.world.pass(700);
    expect(trip.errorsOf("airline").map(({ cause }) => String(cause))).toEqual([
      expect.stringMatching(/did not return/),
    ]);
    expect([...trip.booked]).toEqual([]);
  });

  it("says so if no handler joins a session that has steps to undo", async () => {
    const trip = await Trip.open(kind);
    const { run } = await trip.stallAt("room in Oslo");
    trip.world.crash("airline");
    run.cancel();
    await trip.world.open("airline");
    await trip.world.pass(60);
    expect(trip.errorsOf("airline").map(String)).toEqual([expect.stringMatching(/steps to undo/)]);
    trip.handle("airline");
    await trip.world.pass(5);
    expect(trip.log).toEqual(["flight to Oslo", "seat for Ann"]);
  });

  describe("with a role that fails after its last step, out of reach", () => {
    /** The hotel has sent its room, and is cancelled while it is offline. */
    async function cutOff() {
      const trip = await Trip.open(kind);
      const { run, answer } = await trip.stallAt("fare");
      await trip.world.close("hotel");
      await trip.world.open("hotel");
      trip.world.offline("hotel");
      const inputs = trip.service("hotel");
      trip.world.home("hotel").handle(
        saga,
        () => ({
          inputs,
          onRun: (own) => trip.world.sleep(1).then(() => own.cancel()),
        }),
        { with: ["contact"] },
      );
      await trip.world.pass(60);
      return { trip, run, answer };
    }

    it("reports its doubt, and keeps its booking if the session completed", async () => {
      const { trip, run, answer } = await cutOff();
      const [error] = trip.errorsOf("hotel");
      expect([error?.reason, doubtOf(error)?.steps]).toMatchObject(["InDoubt", [{ step: "Room" }]]);
      answer();
      await trip.world.run(run.result);
      trip.world.online("hotel");
      await trip.world.pass(120);
      expect([...trip.booked].toSorted()).toEqual(ALL);
      expect(trip.errorsOf("hotel").at(-1)?.reason).toBe("CompletedElsewhere");
    });

    it("undoes it if the session failed, also after a restart in doubt", async () => {
      const { trip, run, answer } = await cutOff();
      trip.world.crash("hotel");
      run.cancel();
      answer();
      await trip.world.pass(60);
      expect([...trip.booked]).toEqual(["room in Oslo"]);
      trip.world.online("hotel");
      await trip.reopen("hotel");
      await trip.world.pass(120);
      expect([...trip.booked]).toEqual([]);
    });

    it("lets the application decide", async () => {
      const { trip } = await cutOff();
      doubtOf(trip.errorsOf("hotel")[0])?.settle("undo");
      await trip.world.pass(1);
      expect(trip.log).toEqual(["room in Oslo"]);
    });

    it("learns the decision from a peer that was off when the session ended", async () => {
      const { trip } = await cutOff();
      trip.world.crash("agency");
      trip.world.online("hotel");
      await trip.world.pass(120);
      expect(trip.log).toEqual([]);
      await trip.world.open("agency");
      await trip.world.pass(120);
      expect(trip.log.toSorted()).toEqual(["flight to Oslo", "room in Oslo", "seat for Ann"]);
    });
  });
});
