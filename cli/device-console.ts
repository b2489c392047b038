/** What one types to a device that is on, and what it says. */
import { createInterface } from "node:readline";
import { Home } from "../agent/index.ts";
import type { OwnLock } from "../agent/index.ts";
import type { CommandHost } from "../codegen/command.ts";
import { ProtocolError } from "../dsl/index.ts";
import { toHex, wallClock } from "../runtime/index.ts";
import type { Notice, Observer, TimeSource } from "../runtime/index.ts";
import { askedPolicy } from "./device-policy.ts";
import type { Ask } from "./device-policy.ts";
import { Questions } from "./questions.ts";

export interface ConsoleOptions {
  readonly folder: string;
  readonly time: TimeSource;
  /** To whatever the other devices ask, unasked. */
  readonly agrees: boolean;
  readonly observe?: Observer;
}

/** In seconds: so long, what the account has signed is good. */
const A_DAY = 86_400;
/** In seconds: a lock ends by itself after that. */
const LEASE = 600;

interface Order {
  readonly usage: string;
  readonly does: string;
  readonly run: (words: readonly string[]) => Promise<void> | void;
}

export class DeviceConsole {
  readonly #host: CommandHost;
  readonly #home: Home;
  /** The first one is on the screen: an answer is never taken for that to another. */
  readonly #questions: Questions;
  readonly #orders: Readonly<Record<string, Order>>;
  /** That this device has, by what it may do. */
  readonly #locks = new Map<string, OwnLock>();
  #isWatching = false;

  private constructor(host: CommandHost, home: Home, questions: Questions) {
    this.#host = host;
    this.#home = home;
    this.#questions = questions;
    this.#orders = {
      devices: { usage: "", does: "who belongs to the account", run: () => this.#devices() },
      invite: {
        usage: "[guardian]",
        does: "let one more device join; a guardian's is a friend's, and can help to recover the account",
        run: ([kind]) => this.#invite(kind),
      },
      remove: { usage: "<device>", does: "leave a device out", run: ([id]) => this.#remove(id) },
      share: {
        usage: "<threshold> [key]",
        does: "make a key that so many of the devices use together, or share it anew: dkd derives, sig signs",
        run: ([threshold, keyset = "dkd"]) => this.#share(Number(threshold), keyset),
      },
      entrust: {
        usage: "<threshold>",
        does: "have so many of the guardians together recover the account, once all devices are lost",
        run: ([threshold]) => this.#entrust(Number(threshold)),
      },
      recover: {
        usage: "",
        does: "on a guardian's device: help whoever has lost theirs to a new one",
        run: () => this.#recover(),
      },
      derive: {
        usage: "<application> <context>",
        does: "derive the application's key with the devices that are there",
        run: ([application = "", ...context]) => this.#derive(application, context.join(" ")),
      },
      sign: {
        usage: "<purpose> <text>",
        does: "have the devices sign that for the account",
        run: ([purpose = "", ...text]) => this.#sign(purpose, text.join(" ")),
      },
      lock: {
        usage: "<operation>",
        does: "be the only device that may do something",
        run: ([operation = ""]) => this.#lock(operation),
      },
      unlock: {
        usage: "<operation>",
        does: "let another do it",
        run: ([operation = ""]) => this.#unlock(operation),
      },
      sessions: { usage: "", does: "what the device takes part in", run: () => this.#sessions() },
      watch: {
        usage: "",
        does: "say each step as it happens, or stop that",
        run: () => this.#watch(),
      },
      cancel: {
        usage: "<session>",
        does: "give a session up",
        run: ([id = ""]) => this.#cancel(id),
      },
      help: { usage: "", does: "this list", run: () => this.#help() },
    };
  }

  static async open({ agrees, ...options }: ConsoleOptions, host: CommandHost) {
    const questions = new Questions((line) => host.out(shown(line)), options.time);
    const ask: Ask = async (...question) => agrees || questions.ask(...question);
    let opened: DeviceConsole | undefined = undefined;
    const policy = askedPolicy(ask, () => (opened === undefined ? "" : opened.#home.id));
    const observe: Observer = (notice) => {
      options.observe?.(notice);
      if (opened !== undefined && opened.#isWatching)
        host.out(sessionLine(notice.session, notice.protocol, notice));
    };
    const onError = (error: unknown): void => host.error(messageOf(error));
    const home = await Home.open({ ...options, policy, observe, onError });
    host.out(`${home.id} is on. Type help to see what it can do.`);
    opened = new DeviceConsole(host, home, questions);
    return opened;
  }

  /** Does what is typed, line by line, until there is no more. */
  async run(input: NodeJS.ReadableStream): Promise<void> {
    for await (const line of createInterface({ input })) {
      const [word = "", ...rest] = line.trim().split(/\s+/);
      if (word === "quit") return;
      if (/^(y|yes|n|no)$/.test(word)) this.#questions.answer(word.startsWith("y"));
      else this.#do(word, rest);
    }
    // Started without a terminal, it stays on.
    await new Promise(() => undefined);
  }

  close(): Promise<void> {
    return this.#home.close();
  }

  /** The next line can be an answer that this waits for. */
  #do(word: string, rest: readonly string[]): void {
    if (word === "") return;
    const order = Object.hasOwn(this.#orders, word) ? this.#orders[word] : undefined;
    if (order === undefined) return this.#host.out(`There is no command ${word}. Type help.`);
    if (!fitsUsage(rest, order.usage)) return this.#host.out(`Type ${word} ${order.usage}`);
    Promise.resolve(order.run(rest)).catch((error: unknown) => this.#host.error(messageOf(error)));
  }

  #help(): void {
    for (const [name, { usage, does }] of Object.entries(this.#orders))
      this.#host.out(`  ${`${name} ${usage}`.padEnd(32)}${does}`);
    this.#host.out(
      `  ${"yes, no".padEnd(32)}answer the question on the screen; no vetoes a recovery`,
    );
    this.#host.out(`  ${"quit".padEnd(32)}go off`);
  }

  #devices(): void {
    const { connected } = this.#home.network;
    for (const { id, kind } of this.#home.constitution.members) {
      const state = id === this.#home.id ? "this one" : connected.includes(id) ? "there" : "away";
      this.#host.out(`  ${id.padEnd(16)}${state}${kind === "guardian" ? ", a guardian" : ""}`);
    }
  }

  async #invite(kind = "device"): Promise<void> {
    // A slip of the finger is not to give a friend a vote.
    if (kind !== "device" && kind !== "guardian") return this.#host.out("Type invite [guardian]");
    const { code, joined, withdraw } = await this.#home.invite(kind);
    this.#say(code);
    this.#host.out(`${await joined} has joined the account.`);
    await withdraw();
  }

  #say(code: string): void {
    this.#host.out(`On the new device: npx aura device join <its name> ${code}`);
  }

  async #entrust(threshold: number): Promise<void> {
    const { account, constitution } = this.#home;
    const guardians = constitution.members.filter(({ kind }) => kind === "guardian");
    const members = guardians.map(({ id }) => id);
    if (members.length < threshold)
      return this.#host.out(
        `The account has ${members.length} guardians. Type invite guardian, and have a friend join.`,
      );
    this.#requireKey("dkd");
    await account.entrust("dkd", { members, threshold }, this.#there());
    this.#host.out(`Any ${threshold} of ${members.join(", ")} can recover the account.`);
  }

  async #recover(): Promise<void> {
    const { constitution, id } = this.#home;
    if (constitution.members.every((member) => member.id !== id || member.kind !== "guardian"))
      return this.#host.out(`Type it on a guardian's device: ${id} is none.`);
    const { code, recovered, withdraw } = await this.#home.recover();
    this.#say(code);
    await recovered;
    this.#host.out("The new device has the account. On it, share 1 lets it use the key.");
    await withdraw();
  }

  async #remove(id = ""): Promise<void> {
    await this.#home.account.removeDevice(id, this.#there());
    this.#host.out(`${id} has left the account.`);
  }

  async #share(threshold: number, keyset: string): Promise<void> {
    const { account, constitution } = this.#home;
    const members = constitution.devices.map((device) => device.id);
    const isNew = constitution.keys.every((key) => key.keyset !== keyset);
    if (isNew) await account.makeKey(keyset, { members, threshold });
    else await account.reshare(keyset, { members, threshold }, this.#there());
    this.#host.out(`Any ${threshold} of ${members.join(", ")} can use the ${keyset} key together.`);
  }

  async #derive(application: string, context: string): Promise<void> {
    this.#requireKey("dkd");
    const { account } = this.#home;
    const { publicKey } = await account.derive({ application, context }, this.#there());
    this.#host.out(`${application} ${context}: ${toHex(publicKey)}`);
  }

  async #sign(purpose: string, text: string): Promise<void> {
    this.#requireKey("sig");
    const message = new TextEncoder().encode(text);
    const until = wallClock({ epochMs: 1000 }).epoch() + A_DAY;
    const signed = await this.#home.account.sign({ purpose, message, until }, this.#there());
    this.#host.out(`${toHex(signed.signature)} by the account's key ${toHex(signed.publicKey)}`);
    this.#host.out(`It is of account ${signed.statement.account}, and good until ${until}.`);
  }

  async #lock(operation: string): Promise<void> {
    const lock = await this.#home.account.lock(operation, { lease: LEASE, present: this.#there() });
    this.#locks.set(operation, lock);
    this.#host.out(
      `Only ${this.#home.id} may ${operation}, until it says unlock ${operation}: for ${LEASE} seconds at most.`,
    );
  }

  #unlock(operation: string): void {
    const lock = this.#locks.get(operation);
    lock?.release();
    this.#locks.delete(operation);
    this.#host.out(lock === undefined ? "This device has no such lock." : "Another may do it now.");
  }

  #sessions(): void {
    const { playing } = this.#home.account.agent;
    if (playing.length === 0) this.#host.out("It takes part in nothing now.");
    for (const { session, latest } of playing)
      this.#host.out(sessionLine(session.id, session.protocol, latest()));
  }

  #watch(): void {
    this.#isWatching = !this.#isWatching;
    this.#host.out(this.#isWatching ? "Watching. Type watch again to stop." : "Not watching.");
  }

  #requireKey(keyset: string): void {
    if (this.#home.constitution.keys.some((key) => key.keyset === keyset)) return;
    throw new ProtocolError({
      code: "InvalidState",
      what: `the account has no ${keyset} key yet`,
      todo: `Type share <threshold> ${keyset} to make it`,
    });
  }

  #cancel(id: string): void {
    const { playing } = this.#home.account.agent;
    const found = playing.filter(({ session }) => id !== "" && session.id.startsWith(id));
    for (const run of found) run.cancel(`the holder of ${this.#home.id} has ended it`);
    this.#host.out(found.length === 0 ? "There is no such session." : "It is given up.");
  }

  /** Devices of the account's holder that are on: guardians take no part in what these do together. */
  #there(): readonly string[] {
    const { id: own, constitution, network } = this.#home;
    const on = new Set([own, ...network.connected]);
    return constitution.devices.map(({ id }) => id).filter((id) => on.has(id));
  }
}

/** Whether there is a word for each that it takes, and a number for a threshold. */
function fitsUsage(words: readonly string[], usage: string): boolean {
  const needed = usage.split(" ").filter((name) => name.startsWith("<"));
  return needed.every((name, index) =>
    (name === "<threshold>" ? /^[1-9]\d*$/ : /./).test(words[index] ?? ""),
  );
}

/** Other devices choose some of the words: without what would have a terminal do something else than show them. */
function shown(text: string): string {
  return text.replaceAll(/[\p{Cc}\p{Cf}]/gu, (one) => `\\u{${one.codePointAt(0)?.toString(16)}}`);
}

function sessionLine(id: string, protocol: string, notice: Notice | undefined): string {
  return `  ${id.slice(0, 8)}  ${protocol.padEnd(20)}${atWhat(notice)}`;
}

function atWhat(notice: Notice | undefined): string {
  if (notice === undefined) return "";
  if (notice.kind !== "waiting") return `${notice.step}: ${notice.kind}`;
  const { step, from, have, need } = notice;
  return `${step}: waits for ${from.join(", ")} (${have} of ${need})`;
}

function messageOf(error: unknown): string {
  if (error instanceof ProtocolError) return shown(error.message);
  return error instanceof Error ? (error.stack ?? error.message) : String(error);
}
