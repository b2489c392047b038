/** A page that works as a device or as a client, and logs all that it is told. */
import { suspension } from "./suspension.ts";
import type { Suspension } from "./suspension.ts";
import { ask, connect } from "../../../../hosts/client/index.ts";
import type { Orphan } from "../../../../hosts/client/index.ts";
import { createAccount, hasAccount, joinAccount } from "../../../../hosts/device/index.ts";
import { stay } from "../../../contracts/stay/generated/stay.protocol.ts";
import { openNotes, reasonOf } from "./notes.ts";

export interface Log {
  readonly notes: string[];
  readonly counts: number[];
  readonly ciphertexts: number[][];
  /** The results of sessions, and the reasons of failures. */
  readonly outcomes: (number | string)[];
  readonly actions: { readonly step: string; readonly key: string }[];
  /** The calls of `undo`, `onOrphan` and `onError`. */
  readonly complaints: string[];
}

const emptyLog = (): Log => ({
  notes: [],
  counts: [],
  ciphertexts: [],
  outcomes: [],
  actions: [],
  complaints: [],
});
const SECRET = Uint8Array.of(7);

class Work {
  log = emptyLog();
  /** Resolves when the latest `begin` has ended. */
  done: Promise<unknown> = Promise.resolve();
  notes: Awaited<ReturnType<typeof openNotes>> | undefined;
  run: ReturnType<Work["connect"]> | undefined;
  takeOvers = 0;
  /** How many of the next calls of `undo` throw. */
  failingUndos = 0;

  readonly #complain = (error: unknown): void => void this.log.complaints.push(reasonOf(error));

  /** An answer that a page could not store is reported with `resumes`, which asks for no refund. */
  readonly #handlers = {
    // A suspended page loses its sockets.
    onError: (error: unknown): void =>
      void (reasonOf(error) === "Disconnected" || this.#complain(error)),
    onOrphan: ({ resumes }: Orphan): void => void (resumes || this.#complain("orphan")),
  };

  #step(step: string, answer: number) {
    return {
      run: ({ idempotencyKey }: { readonly idempotencyKey: string }): number => {
        this.log.actions.push({ step, key: idempotencyKey });
        suspension.unstored.push(step);
        return answer;
      },
      undo: (): void => {
        this.#complain(`undo ${step}`);
        if (this.failingUndos-- > 0) throw new Error("the bank is down");
      },
    };
  }

  readonly #actions = { Charge: this.#step("Charge", 1), Payout: this.#step("Payout", 2) };

  begin(work: () => Promise<unknown>): Promise<unknown> {
    const log = (this.log = emptyLog());
    this.takeOvers = 0;
    return (this.done = work().catch((error: unknown) => log.outcomes.push(reasonOf(error))));
  }

  create(folder: string, relay: string): Promise<void> {
    return createAccount({ folder }, "tab", relay);
  }

  hasAccount(folder: string): Promise<boolean> {
    return hasAccount({ folder });
  }

  join(folder: string, code: string): Promise<void> {
    return joinAccount({ folder }, "tab", code);
  }

  async open(folder: string, ifOpen?: "wait" | "take-over") {
    const onTakeOver = (): void => void (this.takeOvers += 1);
    this.notes = await openNotes({ folder, ifOpen, onTakeOver, ...this.#handlers });
    this.notes.home.handle(stay, () => ({ actions: { platform: this.#actions } }));
    return this.notes;
  }

  /** Uses each kind of a device's state. It leaves the device open. */
  async useDevice(folder: string, text: string): Promise<void> {
    const { log } = this;
    const { home, network, write } = await this.open(folder, "wait");
    await write(text);
    log.notes.push(text);
    log.ciphertexts.push([...(await home.encrypt(SECRET))]);
    log.counts.push((await home.count("invoices")).first);
    const participants = { guest: "laptop", platform: "tab" };
    const run = home.start(stay, { participants, actions: { platform: this.#actions } });
    log.outcomes.push(await run.result);
    await network.flush();
  }

  /** Starts a session in which the open device plays both roles, and cancels it after the charge. */
  async chargeAndCancel(): Promise<void> {
    const run = this.notes?.home.start(stay, {
      participants: { guest: "tab", platform: "tab" },
      actions: { platform: { ...this.#actions, Payout: ask } },
    });
    for await (const _ of run?.prompts() ?? []) run?.cancel();
  }

  /** Reads the notes, and decrypts. */
  async readDevice(folder: string, ciphertexts: readonly number[][]) {
    const { home, texts } = await this.open(folder, "wait");
    const decrypted = ciphertexts.map(
      async (each) => (await home.decrypt(Uint8Array.from(each)))[0],
    );
    const found = { notes: await texts(), plaintexts: await Promise.all(decrypted) };
    await home.close();
    return found;
  }

  connect(url: string, folder: string, isAsked: boolean) {
    const actions = { platform: { ...this.#actions, ...(isAsked && { Payout: ask }) } };
    return connect(stay, { url, role: "platform", folder, actions, ...this.#handlers });
  }

  async useClient(url: string, folder: string, isAsked = false): Promise<void> {
    const { log } = this;
    this.run = this.connect(url, folder, isAsked);
    log.outcomes.push(await this.run.result);
  }

  /** Waits for the run's next prompt. */
  async prompt() {
    for await (const prompt of this.run?.prompts() ?? []) return prompt;
    throw new Error("the run has ended");
  }
}

declare global {
  var work: Work;
  var suspension: Suspension;
}
globalThis.suspension = suspension;
globalThis.work = new Work();
