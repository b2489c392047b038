/** A device and a client in a tab, for the tests of code that it downloads at first use. */
import { connect } from "../../../hosts/client/index.ts";
import { Home, createAccount, joinAccount } from "../../../hosts/device/index.ts";
import type { OpenHomeOptions } from "../../../hosts/device/index.ts";
import { ProtocolError } from "../../../dsl/index.ts";
import { wallClock } from "../../../runtime/index.ts";
import { form } from "../../contracts/people/generated/form.protocol.ts";
import { payment } from "../../fixtures/protocols/payment/generated/payment.protocol.ts";

const time = wallClock({ epochMs: 500 });
const yes = (): boolean => true;

const reasonOf = (error: unknown): unknown =>
  error instanceof ProtocolError ? error.reason : String(error);

function unusedAdapter(): never {
  throw new Error("the adapter was made without Automerge");
}

const adapterIf = (hasAdapter: boolean) => (hasAdapter ? { relayAdapter: unusedAdapter } : {});

function fillForm(url: string, handshakeTimeout = 60) {
  const visitor = {
    Draft: () => ({ note: "" }),
    Name: () => ({ name: "Ann", tags: [], euros: 1 }),
    Secret: () => "4242",
  };
  return connect(form, {
    url,
    handshakeTimeout,
    role: "visitor",
    folder: "forms",
    actions: { visitor },
  });
}

class Page {
  readonly errors: string[] = [];
  #home: Home | undefined;

  create(id: string, relay?: string): Promise<void> {
    return createAccount({ folder: id }, id, relay);
  }

  join(id: string, code: string): Promise<void> {
    return joinAccount({ folder: id }, id, code, time);
  }

  async open(id: string, hasAdapter = false): Promise<void> {
    const policy: OpenHomeOptions["policy"] = {
      change: yes,
      keyChange: yes,
      reshare: yes,
      recovery: { cooldown: "8s", isWanted: yes },
    };
    const onError = (error: unknown): void => void this.errors.push(this.describe(error));
    this.#home = await Home.open({ folder: id, time, policy, onError, ...adapterIf(hasAdapter) });
  }

  get home(): Home {
    if (this.#home === undefined) throw new Error("the device is not open");
    return this.#home;
  }

  async pay(member: string): Promise<{ readonly session: string; readonly end: unknown }> {
    const { session, result } = this.home.start(payment, {
      participants: { treasurer: this.home.id, member: [member] },
      params: { bill: "tea", amount: 3 },
      inputs: { limit: 10 },
    });
    return { session: session.id, end: await result.catch(this.describe) };
  }

  async visit(url: string, seconds?: number): Promise<unknown> {
    const run = fillForm(url, seconds);
    return { result: await run.result, receiptOf: (await run.receipt()).protocol };
  }

  async interrupt(url: string, how: "cancel" | "close"): Promise<unknown> {
    const run = fillForm(url);
    await run[how]();
    return run.result.catch(reasonOf);
  }

  async giveUp(code: string, hasAdapter: boolean): Promise<readonly unknown[]> {
    const soon = () => ({
      folder: "tab",
      signal: AbortSignal.timeout(2000),
      ...adapterIf(hasAdapter),
    });
    return [
      await joinAccount({ ...soon(), folder: "new" }, "new", code).catch(reasonOf),
      await Home.open({ ...soon(), ifOpen: "wait", policy: { change: yes }, onError: yes }).catch(
        reasonOf,
      ),
    ];
  }

  describe = (error: unknown): string =>
    error instanceof ProtocolError
      ? `${error.code}, ${error.reason}: ${error.what}. ${error.todo}`
      : String(error);
}

declare global {
  var device: Page;
}
globalThis.device = new Page();
