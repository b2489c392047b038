/** The devices of Ada and her friends, each a `Home` with its own folder. */
import { Home, createAccount, joinAccount, recoverAccount } from "aura-choreography";
import type { HomeStatus, OpenHomeOptions, Policy } from "aura-choreography";
import { accepted } from "aura-choreography/dsl";
import type { Member } from "aura-choreography/runtime";

export type DeviceOptions = (id: string) => Omit<OpenHomeOptions, "policy">;

export class Household {
  /** The recovery code on the new device, which each guardian compares with its own. */
  readonly recoveryCode: Promise<string>;
  readonly #optionsOf: DeviceOptions;
  readonly #homes: Home[] = [];
  #showCode: (code: string) => void = () => undefined;

  constructor(optionsOf: DeviceOptions) {
    this.#optionsOf = optionsOf;
    this.recoveryCode = new Promise((resolve) => (this.#showCode = resolve));
  }

  async create(id: string, relay: string): Promise<Home> {
    await createAccount(this.#optionsOf(id), id, relay);
    return this.#open(id);
  }

  async add(inviter: Home, id: string, kind: Member["kind"] = "device"): Promise<Home> {
    const { code, withdraw } = await inviter.invite(kind);
    const home = await this.join(id, code);
    await withdraw();
    return home;
  }

  async join(id: string, code: string): Promise<Home> {
    const options = this.#optionsOf(id);
    await joinAccount(options, id, code, options.time);
    return this.#open(id);
  }

  /** Resolves once the new device has the account. */
  async recover(id: string, relay: string, words: readonly string[]): Promise<Home> {
    const options = this.#optionsOf(id);
    await recoverAccount(options, id, { relay, words }, options.time);
    const home = await this.#open(id);
    await untilStatus(home, ({ standing }) => standing === "voter");
    return home;
  }

  async close(): Promise<void> {
    await Promise.all(this.#homes.map((home) => home.close()));
  }

  async #open(id: string): Promise<Home> {
    // A real application asks its user, and has a cooldown of days.
    const policy: Policy = {
      change: () => true,
      reshare: () => accepted,
      derive: () => accepted,
      sign: () => accepted,
      recovery: {
        cooldown: "4s",
        isWanted: async ({ add, code = "" }) => {
          if (add.includes(id)) this.#showCode(code);
          return code === (await this.recoveryCode);
        },
      },
    };
    const home = await Home.open({ ...this.#optionsOf(id), policy });
    this.#homes.push(home);
    return home;
  }
}

export function untilStatus(home: Home, condition: (status: HomeStatus) => boolean): Promise<void> {
  return new Promise((resolve) => {
    const check = (): void => {
      if (!condition(home.snapshot())) return;
      unsubscribe();
      resolve();
    };
    const unsubscribe = home.subscribe(check);
    check();
  });
}
