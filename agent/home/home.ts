/**
 * A device of an account, in its folder or in a browser's tab: its keys, its ledger, what it has voted and signed, and
 * how it reaches the others. The first device creates the account, the others join it; after that, each is opened. What
 * speaks with relays is large, and is loaded where there is one.
 */
import { ProtocolError } from "../../dsl/errors.ts";
import { recoveringRoster } from "../../protocols/index.ts";
import type { Asking } from "../../protocols/index.ts";
import {
  accountRoster,
  changedByHand,
  keyFingerprint,
  makeMember,
  publicSide,
} from "../../runtime/index.ts";
import type {
  AccountRoster,
  Constitution,
  Device,
  Member,
  TimeSource,
  VotingKey,
} from "../../runtime/index.ts";
import { DEVICE_ID } from "../../runtime/event/envelope.ts";
import { oneByOne } from "../../runtime/event/one-by-one.ts";
import type { Disk } from "../../runtime/store/files.ts";
import type { AccountDevice } from "../account/device.ts";
import { keptDevice } from "../disk/kept-device.ts";
import { keepsAccount, requireEmpty, saveAccount, storeOf } from "./folder.ts";
import type { Belonging, HomeFolder } from "./folder.ts";
import { switchOff, switchOn } from "./parts.ts";
import type { HomeParts, OpenHomeOptions } from "./parts.ts";
import { platformOf, relayAccess } from "./platform.ts";
import { invite, join } from "../network/invitation.ts";
import type { DeviceInvitation, Inviting } from "../network/invitation.ts";
import type { DeviceNetwork } from "../network/network.ts";
import { ROOM_KEY_BYTES, requireAddress } from "../network/place.ts";

/**
 * Begins an account, of this device alone.
 *
 * @param relay address of a relay, by which other devices can join; without one, the account stays on this device
 * @throws ProtocolError `InvalidState` where the folder has an account, `InvalidInput` for what is no such address
 */
export async function createAccount(home: HomeFolder, id: string, relay?: string): Promise<void> {
  if (relay !== undefined) requireAddress(relay, home);
  await begin(home, id, async (device) => {
    const roster = accountRoster([await makeMember(device, 0)]);
    if (relay === undefined) return { roster };
    return { roster, place: { url: relay, roomKey: device.random(ROOM_KEY_BYTES), left: 0 } };
  });
}

export interface JoiningFolder extends HomeFolder {
  /** Shows the new device's `keyFingerprint`: its holder compares it on the device that invites. */
  readonly onFingerprint?: (digits: string) => void;
}

/**
 * Joins the account that a code is of: see `Home.invite`.
 *
 * @throws ProtocolError `InvalidInput` for a code that is none, `NotAdmitted` where the account does not take the device
 *   in, `InvalidState` where the folder has an account
 */
export async function joinAccount(
  home: JoiningFolder,
  id: string,
  code: string,
  time: TimeSource,
): Promise<void> {
  await begin(home, id, async (device, { afterWriting }) => {
    home.onFingerprint?.(keyFingerprint(publicSide(device)));
    return join(code, device, time, relayAccess(home, { afterWriting }));
  });
}

/** Whether there is a device to open: if not, create an account or join one. Ask before it is opened. */
export async function hasAccount(home: HomeFolder): Promise<boolean> {
  const disk = await platformOf(home).openDisk(home.folder, () => undefined);
  try {
    return keepsAccount(storeOf(home, disk.files));
  } finally {
    await disk.close();
  }
}

/** Has the home keep a new device, and the account that it belongs to. */
async function begin(
  home: HomeFolder,
  id: string,
  belong: (device: Device, disk: Disk) => Promise<Belonging>,
): Promise<void> {
  requireName(id);
  // What cannot be written, the disk says when it settles.
  const disk = await platformOf(home).openDisk(home.folder, () => undefined);
  try {
    const store = storeOf(home, disk.files);
    requireEmpty(store, home);
    const device = keptDevice(store, id, platformOf(home).random);
    // A device that forgets its keys is none that the account should have.
    await disk.settle();
    saveAccount(store, id, await belong(device, disk));
  } finally {
    await disk.close();
  }
}

/** A device that is on. */
export class Home {
  readonly #options: OpenHomeOptions;
  #parts: HomeParts | undefined;
  /** It is switched on and off, and moves, one after the other. */
  readonly #inTurn = oneByOne();
  readonly #invitations = new Set<DeviceInvitation>();
  #isClosed = false;

  private constructor(options: OpenHomeOptions) {
    this.#options = options;
  }

  /**
   * Opens the device in the folder, and connects it with the others.
   *
   * @throws ProtocolError `Storage` where there is none, it is damaged, or another process has it open
   */
  static async open(options: OpenHomeOptions): Promise<Home> {
    const home = new Home(options);
    await home.#inTurn(() => home.#switchOn());
    return home;
  }

  get id(): string {
    return this.account.agent.device.id;
  }

  /** Another one after a recovery of the account, and after `adopt`; so is `network`. */
  get account(): AccountDevice {
    return this.#on.account;
  }

  get network(): DeviceNetwork {
    return this.#on.network;
  }

  get constitution(): Constitution {
    return this.account.constitution;
  }

  /**
   * Waits for one new device, which is to call `joinAccount` with the code. `policy.change` is asked about it here, too.
   *
   * @param kind a guardian is a friend's device: it has no vote, and no share of a key until `entrust` gives it one
   * @throws ProtocolError `InvalidState` where the account was created without a relay
   */
  invite(kind: Member["kind"] = "device"): Promise<DeviceInvitation> {
    return this.#invite(async ({ id, signingKey, votingKey }, asking) => {
      const card = { id, signingKey };
      const member = kind === "guardian" ? { ...card, kind } : { ...card, kind, votingKey };
      await this.#approve(member, asking);
      return this.account.change({ add: [member] });
    });
  }

  /**
   * On a guardian's device: waits for the new device of whoever has lost theirs, which is to call `joinAccount` with the
   * code, asks `policy.change` about it, and then the other guardians to give it the account.
   *
   * @param lost ids of the devices; all that have a vote, where absent
   * @throws ProtocolError `InvalidState` where nobody has entrusted this device with a share
   */
  async recover(lost?: readonly string[]): Promise<DeviceRecovery> {
    await this.account.requireRecovering();
    const remove = lost ?? this.constitution.voters.map(({ id }) => id);
    const add: Record<string, VotingKey> = {};
    const invitation = await this.#invite(async (member, asking) => {
      await this.#approve(member, asking);
      const { ledger } = this.account.agent;
      add[member.id] = member.votingKey;
      await this.#reopenWith(recoveringRoster(ledger, [member]));
    });
    const recover = async (): Promise<void> => {
      await invitation.joined;
      await this.account.recover({ add, remove, threshold: 1 });
      // Until this device has moved to where the account goes on.
      await this.#inTurn(() => Promise.resolve());
      await this.account.recovered();
    };
    const recovered = recover();
    recovered.catch(() => undefined);
    return { ...invitation, recovered };
  }

  /**
   * Goes on with the account as its holder has changed it without a vote (`changedByHand`), where so many devices are lost
   * that the others are no quorum. Each of these, and each guardian, adopts the same roster: their holders compare its `codeOf` before.
   *
   * @throws ProtocolError `InvalidInput` for a roster of another account, one without this device, or one with a device that has left
   */
  async adopt(roster: AccountRoster): Promise<void> {
    this.#requireOpen();
    const { members, former } = roster.constitution;
    const isIn = members.some(({ id }) => id === this.id);
    const isLater = this.constitution.former.every(({ id }) => former.some((one) => one.id === id));
    if (isIn && isLater && roster.account === this.account.agent.ledger.account)
      return this.#reopenWith(roster);
    throw new ProtocolError({
      code: "InvalidInput",
      what: "this roster is of another account, leaves this device out, or takes back a departure",
      todo: "Give the one that changedByHand has made on a device of this account",
      where: { device: this.id },
    });
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    for (const { withdraw } of this.#invitations) await withdraw();
    await this.#inTurn(() => switchOff(this.#on));
  }

  /** Anybody who has seen an invitation's code can come with it. */
  async #approve(member: Member, asking: Asking): Promise<void> {
    const next = changedByHand(this.account.agent.ledger, { add: [member] }).constitution;
    const proposal = { from: this.id, next, added: [member], removed: [], keys: [] };
    if ((await this.#options.policy.change(proposal, asking)) && !asking.signal.aborted) return;
    throw new ProtocolError({
      code: "NotAdmitted",
      what: `the holder of ${this.id} says no to ${member.id}`,
      todo: "Where it showed another fingerprint, somebody else has the code: invite anew",
      where: { device: this.id },
    });
  }

  async #invite(admit: Inviting["admit"]): Promise<DeviceInvitation> {
    this.#requireOpen();
    const { place, afterWriting } = this.#on;
    if (place === undefined) {
      throw new ProtocolError({
        code: "InvalidState",
        what: "this account has no relay by which another device could join",
        todo: "Create the account with the address of one",
        where: { device: this.id },
      });
    }
    const { time, onError } = this.#options;
    const invitation = await invite({
      device: this.account.agent.device,
      time,
      access: relayAccess(this.#options, { afterWriting }),
      place,
      roster: () => this.account.agent.ledger.state.roster,
      admit,
      onError,
    });
    this.#invitations.add(invitation);
    if (this.#isClosed) await invitation.withdraw();
    return invitation;
  }

  #requireOpen(): void {
    if (!this.#isClosed) return;
    throw new ProtocolError({
      code: "InvalidState",
      what: "this device is closed",
      todo: "Open it again with Home.open",
      where: { device: this.id },
    });
  }

  get #on(): HomeParts {
    if (this.#parts !== undefined) return this.#parts;
    throw new TypeError("the device is not on yet");
  }

  async #switchOn(roster?: AccountRoster): Promise<void> {
    const { onError } = this.#options;
    const move = (next: AccountRoster): void => void this.#reopenWith(next).catch(onError);
    this.#parts = await switchOn(this.#options, move, roster);
  }

  /** Goes on where the account does. */
  #reopenWith(roster: AccountRoster): Promise<void> {
    return this.#inTurn(async () => {
      if (this.#isClosed) return;
      try {
        await switchOff(this.#on);
        await this.#switchOn(roster);
      } catch (error) {
        this.#isClosed = true;
        throw error;
      }
    });
  }
}

export interface DeviceRecovery extends DeviceInvitation {
  /** Fails where the guardians, or a device of the account, did not want it. */
  readonly recovered: Promise<void>;
}

function requireName(id: string): void {
  if (DEVICE_ID.test(id)) return;
  throw new ProtocolError({
    code: "InvalidInput",
    what: `no device can be named ${JSON.stringify(id)}`,
    todo: "Use up to 32 lower-case letters, digits and hyphens, and no hyphen first: adas-phone",
  });
}
