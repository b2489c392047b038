/** A device in a tab, as tests drive it. */
import { Home, createAccount, joinAccount } from "../../../hosts/device/index.ts";
import { accepted } from "../../../dsl/index.ts";
import type { Verdict } from "../../../dsl/index.ts";
import { toHex, wallClock } from "../../../runtime/index.ts";
import { Journal } from "../../../runtime/session/journal/journal.ts";
import { drive } from "../../../runtime/task.ts";

const time = wallClock({ epochMs: 500 });
const request = { application: "mail", context: "ada@example.org" };

class Tab {
  readonly errors: string[] = [];
  readonly heard: string[] = [];
  /** Whether it was asked to help with a derivation. */
  isAsked = false;
  #home: Home | undefined;

  create(id: string, relay: string): Promise<void> {
    return createAccount({ folder: id }, id, relay);
  }

  join(id: string, code: string, options: { signal?: AbortSignal } = {}): Promise<void> {
    return joinAccount({ folder: id, ...options }, id, code, time);
  }

  /** @param helps whether its holder answers when another device derives a key */
  async open(id: string, helps: boolean): Promise<void> {
    const derive = (): Promise<Verdict> => {
      this.isAsked = true;
      return helps ? Promise.resolve(accepted) : new Promise(() => undefined);
    };
    this.#home = await Home.open({
      folder: id,
      time,
      policy: { change: () => true, reshare: () => accepted, derive },
      onError: (error) => this.errors.push(String(error)),
    });
  }

  get home(): Home {
    if (this.#home === undefined) throw new Error("the device is not on");
    return this.#home;
  }

  async derive(devices: readonly string[]): Promise<string> {
    return toHex((await this.home.account.derive(request, devices)).publicKey);
  }

  /** As before a `once` action. */
  async journal(): Promise<void> {
    const journal = new Journal(this.home.account.agent.device.erasable, "test");
    journal.record("Pay", "begun");
    await drive(journal.flush());
  }

  say(to: string, what: string): void {
    this.home.network.connect(to).send(new TextEncoder().encode(what));
  }

  listen(from: string): void {
    const hear = (what: Uint8Array): unknown => this.heard.push(new TextDecoder().decode(what));
    this.home.network.connect(from).onMessage(hear);
  }
}

declare global {
  var tab: Tab;
}
globalThis.tab = new Tab();
