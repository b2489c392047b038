/** `Home.secrets`: an application's single-use secrets, such as a pool of signing nonces. */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { isBytes } from "../../../dsl/support/built-ins.ts";
import { oneByOne } from "../../../runtime/event/one-by-one.ts";
import { getOrMake } from "../../../runtime/get-or-make.ts";
import { MEMBER } from "../account/refusal.ts";
import type { OpenDevice } from "../context/lifecycle.ts";
import { ruleOutRestore } from "./restore-check.ts";

const MAX_TEXT_LENGTH = 1024;
const MAX_SECRET_BYTES = 64 * 1024;
/** Writes block, so a loop that fills a pool would otherwise starve the device's connections. */
const STEPS_BETWEEN_PAUSES = 16;

/**
 * A store of secrets that may be used only once, from `Home.secrets`. An id is any text of up to 1,024 characters, and
 * names one secret for good.
 * @tier everyday
 */
export interface SecretStore {
  /**
   * Durably stores a copy of up to 64 KiB. Repeating the call with the same bytes changes nothing.
   *
   * @throws ProtocolError `InvalidState` if the id has other bytes, or its secret was taken or erased by a restore
   */
  put(id: string, bytes: Uint8Array): Promise<void>;
  /**
   * Durably erases a secret, and then gives it to one caller. All others get `undefined`, as for an unknown id or after a
   * restore from a backup.
   *
   * @throws ProtocolError `InvalidState` if the relay cannot be read, which the first secret after `Home.open` needs
   */
  take(id: string): Promise<Uint8Array | undefined>;
}

/** A class, so that a session never stores it with the plain data of its `inputs`. */
export class HomeSecrets implements SecretStore {
  readonly #open: OpenDevice;
  readonly #name: string;

  constructor(open: OpenDevice, name: string) {
    requireText("the name of a secret store", name);
    this.#open = open;
    this.#name = name;
    // So that they also work when destructured.
    this.put = this.put.bind(this);
    this.take = this.take.bind(this);
  }

  async put(id: string, bytes: Uint8Array): Promise<void> {
    const open = this.#open;
    const mark = this.#markOf(id);
    const secret = copyOf(bytes);
    try {
      await open.ready();
      await inTurn(open, () => {
        open.require("storing a secret", MEMBER);
        open.storage.secrets.put(mark, secret);
      });
    } finally {
      secret.fill(0);
    }
    await open.storage.disk.files.written?.();
  }

  async take(id: string): Promise<Uint8Array | undefined> {
    const open = this.#open;
    const { secrets, lastRestore, disk } = open.storage;
    const mark = this.#markOf(id);
    const mayTake = (): boolean => {
      if (open.standing === "restoring") return false;
      open.require("taking a secret", MEMBER);
      return secrets.has(mark);
    };
    // `put` waits for the same, so the two take effect in the order of the calls.
    if (open.standing !== "restoring") await open.ready();
    if (!(await inTurn(open, mayTake))) return undefined;
    await ruleOutRestore(open);
    const restore = lastRestore.id;
    const secret = await inTurn(open, () => (mayTake() ? secrets.take(mark) : undefined));
    // In a browser, this rejects if another page has opened the device, and so still has the secret.
    await disk.files.written?.();
    return lastRestore.id === restore ? secret : undefined;
  }

  #markOf(id: string): string {
    requireText("the id of a secret", id);
    return this.#open.storage.secrets.markOf(this.#name, id);
  }
}

const queues = new WeakMap<
  OpenDevice,
  { readonly run: ReturnType<typeof oneByOne>; steps: number }
>();

/** Runs the steps of all of a device's stores in order, and lets other work run in between. */
function inTurn<Result>(open: OpenDevice, step: () => Result): Promise<Result> {
  const { clock } = open;
  const queue = getOrMake(queues, open, () => ({ run: oneByOne(), steps: 0 }));
  return queue.run(async () => {
    queue.steps += 1;
    if (queue.steps % STEPS_BETWEEN_PAUSES === 0)
      await new Promise<void>((resolve) => clock.at(clock.epoch() + 1, resolve, "deadline"));
    return step();
  });
}

function requireText(subject: string, value: unknown): void {
  if (typeof value === "string" && value.length <= MAX_TEXT_LENGTH) return;
  throw new ProtocolError({
    code: "InvalidInput",
    what: `${subject} is ${typeof value === "string" ? "too long" : "not a string"}`,
    todo: `Pass a string of at most ${MAX_TEXT_LENGTH} characters`,
  });
}

function copyOf(bytes: unknown): Uint8Array {
  if (isBytes(bytes) && bytes.length <= MAX_SECRET_BYTES) return new Uint8Array(bytes);
  throw new ProtocolError({
    code: "InvalidInput",
    what: `the secret is ${isBytes(bytes) ? "too long" : "not a Uint8Array"}`,
    todo: `Pass a Uint8Array of at most ${MAX_SECRET_BYTES} bytes`,
  });
}
