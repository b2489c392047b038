/** A device with a passphrase in a tab, which counts its key derivations. */
import { ProtocolError } from "../../../../dsl/index.ts";
import { Home, createAccount, joinAccount } from "../../../../hosts/device/index.ts";
import type { OpenHomeOptions } from "../../../../hosts/device/index.ts";
import { toHex } from "../../../../runtime/crypto/hash.ts";
import { passphraseKeyAsync } from "../../../../runtime/crypto/vault.ts";
import { VotingMemory, makeVotingKey } from "../../../../runtime/membership/voting-memory.ts";

export type Opening = Pick<OpenHomeOptions, "passphrase" | "ifOpen" | "listen" | "retention">;

const folder = "device";

/** Returns the result, and how often a timer has fired meanwhile. */
async function withTimerCount<T>(work: () => Promise<T>): Promise<readonly [T, number]> {
  let count = 0;
  const timer = setInterval(() => (count += 1), 0);
  const result = await work().finally(() => clearInterval(timer));
  return [result, count];
}

function outcomeOf(call: Promise<unknown>): Promise<string> {
  return call.then(
    () => "done",
    (error: unknown) =>
      error instanceof ProtocolError ? (error.reason ?? error.code) : String(error),
  );
}

class UnlockingPage {
  /** Every derivation normalises its passphrase, and one in slices then yields. */
  readonly derivations = { all: 0, sliced: 0 };
  /** Awaited at the first pause of a derivation in slices. */
  onDerivation = (): unknown => undefined;
  #home: Home | undefined;
  #cancel = new AbortController();

  constructor() {
    let hasPaused = true;
    const normalize = new Proxy(Reflect.get(String.prototype, "normalize"), {
      apply: (...call): unknown => {
        this.derivations.all += 1;
        hasPaused = false;
        return Reflect.apply(...call);
      },
    });
    Reflect.set(String.prototype, "normalize", normalize);
    const pause = scheduler.yield.bind(scheduler);
    scheduler.yield = async (): Promise<void> => {
      if (!hasPaused) {
        hasPaused = true;
        this.derivations.sliced += 1;
        await this.onDerivation();
      }
      return pause();
    };
  }

  get home(): Home {
    if (this.#home === undefined) throw new Error("the device is not open");
    return this.#home;
  }

  create(passphrase: string): Promise<string> {
    return outcomeOf(createAccount({ folder, passphrase }, "tab"));
  }

  join(passphrase: string, code: string): Promise<string> {
    return outcomeOf(joinAccount({ folder, passphrase, signal: this.#cancel.signal }, "tab", code));
  }

  open(opening: Opening): Promise<string> {
    const options = { ...opening, folder, signal: this.#cancel.signal, onError: () => undefined };
    return outcomeOf(Home.open(options).then((home) => (this.#home = home)));
  }

  cancel(): void {
    this.#cancel.abort();
    this.#cancel = new AbortController();
  }

  encrypt(): Promise<string> {
    return outcomeOf(this.home.encrypt(Uint8Array.of(1)));
  }

  /** Marks a part of the folder as a newer release's, without taking the device's lock. */
  async markNewer(part: string): Promise<void> {
    const opening = indexedDB.open(`aura/${folder}`);
    await new Promise((resolve) => opening.addEventListener("success", resolve));
    const transaction = opening.result.transaction("parts", "readwrite");
    const bytes = new TextEncoder().encode("99");
    transaction.objectStore("parts").put({ path: `${folder}/${part}/format`, number: 0, bytes });
    await new Promise((resolve) => transaction.addEventListener("complete", resolve));
    opening.result.close();
  }

  derive(passphrase: string): Promise<readonly [string, number]> {
    return withTimerCount(() => passphraseKeyAsync(passphrase, new Uint8Array(16)).then(toHex));
  }

  /** Generates a voting key from a seed of zeros, and advances it to its second tree. */
  async votingKeys() {
    const stored = new Map<string, Uint8Array>();
    const erasable = {
      load: (name: string) => stored.get(name),
      save: (name: string, secret: Uint8Array) => void stored.set(name, secret),
      erase: (name: string) => void stored.delete(name),
    };
    const device = { erasable, random: (length: number) => new Uint8Array(length) };
    const [{ root }, whileMaking] = await withTimerCount(() => makeVotingKey(device, 0));
    const memory = new VotingMemory(erasable);
    const [, whileRenewing] = await withTimerCount(async () => memory.prepareRenewal(1024));
    const { renewals = new Uint8Array() } = (await memory.forgetBelow(1024))?.secret ?? {};
    return { root: toHex(root), renewals: toHex(renewals), timers: [whileMaking, whileRenewing] };
  }
}

declare global {
  var unlocking: UnlockingPage;
}
globalThis.unlocking = new UnlockingPage();
