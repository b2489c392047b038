/** `Home.secrets`: an application's single-use secrets, such as a pool of signing nonces. */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { isBytes } from "../../../dsl/support/built-ins.ts";
import { oneByOne } from "../../../runtime/event/one-by-one.ts";
import { MEMBER } from "../account/refusal.ts";
import type { DeviceContext } from "../context/device-context.ts";
import { ruleOutRestore } from "./restore-check.ts";
import { ready } from "../context/waits.ts";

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

/** A device's single-use secrets. The steps of all its stores run in order. */
export class SingleUseSecrets {
  readonly #open: DeviceContext;
  readonly #oneByOne = oneByOne();
  #steps = 0;
  /** The check for a restore that is running or has succeeded. */
  #restoreCheck: Promise<void> | undefined;

  constructor(open: DeviceContext) {
    this.#open = open;
  }

  store(name: string): SecretStore {
    requireText("the name of a secret store", name);
    return new HomeSecrets(this, name);
  }

  async put(name: string, id: string, bytes: Uint8Array): Promise<void> {
    const open = this.#open;
    const mark = this.#markOf(name, id);
    const secret = copyOf(bytes);
    try {
      await ready(open);
      await this.#inTurn(() => {
        open.require("storing a secret", MEMBER);
        open.storage.secrets.put(mark, secret);
      });
    } finally {
      secret.fill(0);
    }
    await open.storage.disk.files.written?.();
  }

  async take(name: string, id: string): Promise<Uint8Array | undefined> {
    const open = this.#open;
    const { secrets, lastRestore, disk } = open.storage;
    const mark = this.#markOf(name, id);
    const mayTake = (): boolean => {
      if (open.standing().name === "restoring") return false;
      open.require("taking a secret", MEMBER);
      return secrets.has(mark);
    };
    // `put` waits for the same, so the two take effect in the order of the calls.
    if (open.standing().name !== "restoring") await ready(open);
    if (!(await this.#inTurn(mayTake))) return undefined;
    await (this.#restoreCheck ??= this.#checkForRestore());
    const restore = lastRestore.id;
    const secret = await this.#inTurn(() => (mayTake() ? secrets.take(mark) : undefined));
    // In a browser, this rejects if another page has opened the device, and so still has the secret.
    await disk.files.written?.();
    return lastRestore.id === restore ? secret : undefined;
  }

  #markOf(name: string, id: string): string {
    requireText("the id of a secret", id);
    return this.#open.storage.secrets.markOf(name, id);
  }

  async #checkForRestore(): Promise<void> {
    let isRuledOut = false;
    try {
      isRuledOut = await ruleOutRestore(this.#open);
    } finally {
      if (!isRuledOut) this.#restoreCheck = undefined;
    }
  }

  /** Lets other work run between the steps. */
  #inTurn<Result>(step: () => Result): Promise<Result> {
    const { clock } = this.#open;
    return this.#oneByOne(async () => {
      this.#steps += 1;
      if (this.#steps % STEPS_BETWEEN_PAUSES === 0)
        await new Promise<void>((resolve) => clock.at(clock.epoch() + 1, resolve, "deadline"));
      return step();
    });
  }
}

/** A class, so that a session never stores it with the plain data of its `inputs`. Its methods also work when destructured. */
class HomeSecrets implements SecretStore {
  readonly put: SecretStore["put"];
  readonly take: SecretStore["take"];

  constructor(secrets: SingleUseSecrets, name: string) {
    this.put = (id, bytes) => secrets.put(name, id, bytes);
    this.take = (id) => secrets.take(name, id);
  }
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
