/** Runs a program between `serve` and `connect`, with cancels, shutdowns and broken connections at random moments. */
import { connect } from "../../../hosts/client/index.ts";
import type { ClientRun } from "../../../hosts/client/index.ts";
import { serve } from "../../../hosts/server/index.ts";
import type { Service } from "../../../hosts/server/index.ts";
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { virtualClock } from "../../../runtime/index.ts";
import type { Notice } from "../../../runtime/index.ts";
import { Chance } from "../../../runtime/simulator/world/chance.ts";
import { MemoryNetwork, pass } from "../../hosts/server/memory-network.ts";
import type { Side } from "../../hosts/server/memory-network.ts";
import { randomProgram, twoRoles } from "./program.ts";
import type { Program } from "./program.ts";
import { Traffic } from "./traffic.ts";
import { User } from "./user.ts";
import { Witness, endAmong } from "./witness.ts";

const faults = ["cancel", "cancel", "close", "close", "drop", "outage", "delay", "delay"] as const;
const CLOSE_SECONDS = 8;
/** Seconds after which every wait that has a deadline is over. */
const SETTLED = 400;
/** The reasons after which a client may connect again. */
const HARMLESS = new Set<unknown>(["ServerClosing", "ServerRestarted", "Disconnected"]);

export class ServedRun {
  readonly witness = new Witness();
  readonly program: Program;
  readonly #seed: number;
  readonly #chance: Chance;
  readonly #time = virtualClock();
  readonly #network = new MemoryNetwork();
  readonly #traffic = new Traffic(this.#network, this.#time);
  readonly #roles: Readonly<Record<Side, string>>;
  readonly #found: string[] = [];
  /** The points at which a fault begins. A point is a notice, or the start or end of a function. */
  readonly #faultsAt: ReadonlySet<number>;
  /** Why a side has ended the session itself. */
  readonly #ends = new Map<Side, string>();
  readonly #acted = new Set<Side>();
  readonly #service: Service;
  readonly #client: ClientRun<unknown>;
  #session: string | undefined;
  #points = 0;
  #isSaved = false;
  #closing: Promise<void> | undefined;

  constructor(seed: number) {
    const chance = new Chance(seed, "served");
    [this.#seed, this.#chance, this.program] = [seed, chance, randomProgram(seed, twoRoles)];
    this.#roles = chance.happens(0.5) ? { client: "p", server: "q" } : { client: "q", server: "p" };
    this.#faultsAt = new Set(Array.from({ length: chance.between(1, 4) }, () => chance.below(25)));
    this.#service = this.#serve();
    this.#client = connect(this.program, {
      url: this.#network.url,
      role: this.#roles.client,
      folder: false,
      time: this.#time,
      inputs: { user: this.#user("client") },
      observe: (notice) => this.#observe("client", notice),
      onOrphan: (orphan) => this.witness.orphaned("client", orphan),
    });
  }

  /** @returns the violated invariants */
  async run(): Promise<readonly string[]> {
    const { witness } = this;
    let failure: unknown;
    witness.began("client");
    void this.#client.result
      .then(
        () => this.#succeed(),
        (error: unknown) => (failure = error),
      )
      .then(() => witness.ended("client"));
    try {
      await this.#pass(SETTLED);
      // What is left waits for a stalled function in a session that nobody has ended.
      this.#cancel();
      await this.#pass(200);
      if (this.#service.sessions > 0) this.#found.push("the server's session outlived its client");
      this.#close();
      await this.#pass(30);
    } finally {
      this.#traffic.close();
      this.#network.close();
    }
    if (failure !== undefined) this.#checkAdvice(failure);
    if (this.#time.next() !== undefined) this.#found.push("a timer is left");
    return [...this.#found, ...witness.violations()];
  }

  #serve(): Service {
    const { witness } = this;
    const user = this.#user("server");
    return serve(this.program, {
      server: this.#network.server,
      role: this.#roles.server,
      store: false,
      time: this.#time,
      closeTimeout: CLOSE_SECONDS,
      authenticate: () => (this.#point(), "ann"),
      mayPlay: () => true,
      inputs: async () => {
        witness.began("server");
        await user.accept();
        return { user };
      },
      save: () => {
        this.#acted.add("server");
        return user.save(() => ((this.#isSaved = true), witness.gotResult("server")));
      },
      observe: (notice) => this.#observe("server", notice),
      onOrphan: (orphan) => {
        if (orphan.user !== "ann") this.#found.push("an orphan has no user");
        witness.orphaned("server", orphan);
      },
      onError: () => undefined,
      onReceipt: () => witness.ended("server"),
    });
  }

  #user(side: Side): User {
    return new User({
      device: side,
      witness: this.witness,
      time: this.#time,
      chance: new Chance(this.#seed, "user", side),
      endKnown: (once) => {
        if (once) this.#acted.add(side);
        return this.#ends.get(side) ?? this.#peerEnd(side, once);
      },
      onPoint: () => this.#point(),
    });
  }

  #peerEnd(side: Side, once: boolean): string | undefined {
    const peer = side === "client" ? "server" : "client";
    if (once && this.#ends.has(peer) && this.#traffic.isCatchingUp(side))
      return "an abort that was about to arrive";
    const events = this.#traffic.readable(side).filter(({ session }) => session === this.#session);
    const participants = { [this.#roles[peer]]: events[0]?.author ?? "" };
    return endAmong(events, this.program, participants, once);
  }

  #observe(side: Side, { kind, session }: Notice): void {
    this.#session ??= this.#traffic.session;
    if (kind === "aborted" && session === this.#session) this.#ends.set(side, "its own abort");
    else if (kind === "aborted") this.witness.callFailed(side, session);
    this.#point();
  }

  #succeed(): void {
    this.witness.gotResult("client");
    if (!this.#isSaved) this.#found.push("the client has a result that the server did not save");
  }

  #checkAdvice(error: unknown): void {
    if (!(error instanceof ProtocolError)) this.#found.push("the client got no ProtocolError");
    else if (this.#acted.size > 0 && (HARMLESS.has(error.reason) || /again|new/.test(error.todo)))
      this.#found.push(`after a side effect, the client was told: ${error.message}`);
  }

  #point(): void {
    this.#points += 1;
    if (!this.#faultsAt.has(this.#points - 1)) return;
    const fault = faults[this.#chance.below(faults.length)];
    // As a listener would, and not from within the runtime's own call.
    queueMicrotask(() => {
      if (fault === "cancel") this.#cancel();
      else if (fault === "close") this.#close();
      else if (fault === "delay") this.#delay(this.#chance.happens(0.7) ? "server" : "client");
      else this.#disconnect(fault === "drop" ? 0 : this.#chance.happens(0.8) ? 3 : 170);
    });
  }

  #cancel(): void {
    this.#ends.set("client", "its cancellation");
    this.#client.cancel("changed my mind");
  }

  #close(): void {
    if (this.#closing !== undefined) return;
    const deadline = this.#time.epoch() + CLOSE_SECONDS + 2;
    if (!this.#acted.has("server")) this.#ends.set("server", "it was closed");
    this.witness.began("close");
    this.#closing = this.#service.close().finally(() => {
      this.witness.ended("close");
      this.#ends.set("server", "it was closed");
      if (this.#time.epoch() > deadline) this.#found.push("close missed its deadline");
    });
  }

  /** What was sent meanwhile arrives in pieces, or back to back. The client often cancels first. */
  #delay(side: Side): void {
    const [network, chance] = [this.#network, this.#chance];
    const seconds = chance.between(1, 6);
    network.hold(side);
    this.#traffic.forgetUnread();
    if (chance.happens(0.5)) this.#later(chance.between(0, seconds), () => this.#cancel());
    const deliver = (): void => {
      if (chance.happens(0.5) && network.deliverOne(side)) this.#later(1, deliver);
      else network.release(side);
    };
    this.#later(seconds, deliver);
  }

  #disconnect(seconds: number): void {
    const [network, chance] = [this.#network, this.#chance];
    network.isReachable = false;
    network.drop();
    this.#traffic.forgetUnread();
    if (chance.happens(0.4)) this.#later(chance.between(0, 2), () => this.#cancel());
    this.#later(seconds, () => (network.isReachable = true));
    if (chance.happens(0.5)) this.#delay(chance.happens(0.7) ? "server" : "client");
  }

  #later(seconds: number, run: () => void): void {
    this.#time.at(this.#time.epoch() + seconds, run);
  }

  #pass(seconds: number): Promise<void> {
    return pass(this.#network, this.#time, seconds);
  }
}
