/** Records all that each member and the relays ever held. Nothing is dropped when its holder erases it. */
import type { Home } from "../../../../../hosts/device/index.ts";
import { secretNotes } from "../../../../../hosts/device/account/secret-records.ts";
import type { KeyShare } from "../../../../../protocols/index.ts";
import { toHex } from "../../../../../runtime/crypto/hash.ts";
import { hkdf } from "../../../../../runtime/crypto/kdf.ts";
import { getOrMake } from "../../../../../runtime/get-or-make.ts";
import type { Device, Ledger, SignedEvent } from "../../../../../runtime/index.ts";
import { deviceOf } from "../../parts.ts";
import type { World } from "../../world/world.ts";

/** The contents of one member's key store, over its whole life. */
export interface Holdings {
  readonly signing: Uint8Array[];
  /** HPKE secrets. */
  readonly sealing: Uint8Array[];
  /** By id. */
  readonly dataKeys: Map<string, Uint8Array>;
  readonly shares: Map<string, KeyShare>;
  /** The shares that it has not erased. */
  lastShares: readonly KeyShare[];
}

export class Loot {
  /** By hash. */
  readonly events = new Map<string, SignedEvent>();
  /** By channel, from all relays. */
  readonly messages = new Map<string, Uint8Array[]>();
  /** Any device, since the codec of a document log needs one. */
  device: Device | undefined;
  /** Called with each event and the member on which it first appears, which is usually its author. */
  onEvent = (_event: SignedEvent, _home: Home): void => undefined;
  readonly #holdings = new Map<string, Holdings>();
  readonly #world: World;

  constructor(world: World) {
    this.#world = world;
    world.relay.onStore = (channel, message) =>
      void getOrMake(this.messages, channel, () => []).push(message);
  }

  get holders(): readonly string[] {
    return [...this.#holdings.keys()];
  }

  of(id: string): Holdings {
    return getOrMake(this.#holdings, id, () => ({
      signing: [],
      sealing: [],
      dataKeys: new Map(),
      shares: new Map(),
      lastShares: [],
    }));
  }

  watch(home: Home): void {
    const [open, held] = [deviceOf(home), this.of(home.id)];
    const { secretKey } = (this.device = open.account.device).signing;
    if (held.signing.every((known) => toHex(known) !== toHex(secretKey))) {
      held.signing.push(secretKey);
      held.sealing.push(hkdf(secretKey, "aura/recipient-key/v1", home.id, 32));
    }
    let watched: Ledger | undefined;
    const look = (): void => {
      const { ledger, dataKeys } = open.account;
      for (const { id, key } of dataKeys.loaded) held.dataKeys.set(id, key);
      // A member gets another ledger when it adopts a roster.
      if (ledger !== watched) this.#watchLedger(home, (watched = ledger));
    };
    look();
    open.watch(look);
    const readShares = async (): Promise<void> => {
      // It fails once the power has.
      held.lastShares = await open.account.shares.all().catch(() => held.lastShares);
      for (const share of held.lastShares) held.shares.set(toHex(share.secret), share);
    };
    void readShares();
    this.#world.device(home.id).onWrite = (_, path) => {
      if (path.includes("key-shares")) queueMicrotask(() => void readShares());
    };
  }

  #watchLedger(home: Home, ledger: Ledger): void {
    const take = (event: SignedEvent): void => {
      if (this.events.has(event.hash)) return;
      this.events.set(event.hash, event);
      for (const { id, key } of deviceOf(home).account.dataKeys.loaded)
        this.of(home.id).dataKeys.set(id, key);
      this.onEvent(event, home);
    };
    for (const event of ledger.events({ session: secretNotes.NewDataKey.session })) take(event);
    ledger.subscribe(take);
  }
}
