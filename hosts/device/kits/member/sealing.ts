/** Background work that seals this device's shares to each recovery kit, and asks its user first. */
import { ProtocolError } from "../../../../dsl/index.ts";
import { packageHash } from "../../../../runtime/crypto/key-package.ts";
import type { KeyShare } from "../../../../protocols/index.ts";
import { equalBytes, toHex } from "../../../../runtime/crypto/hash.ts";
import type { Constitution } from "../../../../runtime/index.ts";
import { askWhileWanted } from "../../account/asking.ts";
import { voterIds } from "../../account/calls.ts";
import { onClose } from "../../account/context.ts";
import type { KeyContext } from "../../account/key-change/context.ts";
import { ableHolders } from "../../account/key-change/targets.ts";
import { askToEntrust } from "./consent.ts";
import type { DueWork } from "../../account/follow-up.ts";
import { sealTo } from "../../account/secrets/recipients.ts";
import { idsOf, lineageOf } from "../../account/sharing.ts";
import {
  KITS_SESSION,
  isKeptBy,
  keepSealedShares,
  kitConsents,
  kitsOf,
  neededShares,
  sealedShares,
} from "../../account/kit-records.ts";
import type { Kit } from "../../account/kit-records.ts";
import { ON_VOTERS } from "../../account/follow-up.ts";

export class KitSealing {
  readonly #context: KeyContext;
  /** The kits that this device's user has refused. The question is repeated after a restart. */
  readonly #refused = new Set<string>();

  constructor(context: KeyContext) {
    this.#context = context;
  }

  start(): void {
    const { ledger, reconciler, signal } = this.#context;
    reconciler.add({ kind: "kit", on: ON_VOTERS, due: () => this.#due() });
    onClose(
      signal,
      ledger.subscribe(() => reconciler.wake(), { session: KITS_SESSION }),
    );
  }

  async #due(): Promise<readonly DueWork[]> {
    const { ledger, device } = this.#context;
    const kits = kitsOf(ledger);
    if (kits.length === 0) return [];
    const work: DueWork[] = [];
    const needed = neededShares(ledger);
    const shares = await this.#ownShares();
    for (const kit of kits) {
      const sealed = needed.filter(({ note }) => note.payload.to === kit.id);
      const hasSealed = (holder: string, hash: Uint8Array): boolean =>
        sealed.some(({ note, shared }) => note.author === holder && equalBytes(shared.hash, hash));
      for (const share of shares) {
        const hash = packageHash(share.publicPackage);
        if (hasSealed(device.id, hash)) continue;
        const obstacle = this.#refused.has(kit.id) ? refusedError(kit) : undefined;
        const run = obstacle ? undefined : () => this.#seal(kit, share);
        // A question is asked once, whichever shares wait for its answer.
        const subject = this.#hasConsent(kit) ? `${kit.id} ${toHex(hash)}` : `${kit.id} consent`;
        work.push({ subject, waitingFor: [device.id], run, obstacle });
      }
      const waitingFor = ledger.state.constitution.keys.flatMap((key) =>
        ableHolders(this.#context, key.keyset).members.filter(
          (holder) => holder !== device.id && !hasSealed(holder, key.packageHash),
        ),
      );
      if (waitingFor.length > 0)
        work.push({ subject: `${kit.id} shares`, waitingFor: [...new Set(waitingFor)] });
    }
    const unkept = needed.find((share) => !isKeptBy(share, voterIds(this.#context)));
    const copy = async (): Promise<void> =>
      keepSealedShares(this.#context, ledger.state.constitution);
    return unkept ? [...work, { subject: unkept.note.hash, waitingFor: [], run: copy }] : work;
  }

  /**
   * Returns this device's shares of the packages that the account has adopted, or that a recovery
   * has given it. Any other may be of a key that replaces a stolen one and revokes the kit.
   */
  async #ownShares(): Promise<readonly KeyShare[]> {
    const { ledger, shares, recoveries } = this.#context;
    const all = await shares.all();
    return ledger.state.constitution.keys.flatMap(
      (key) =>
        all.find(({ publicPackage }) => equalBytes(packageHash(publicPackage), key.packageHash)) ??
        recoveries.recoveredShare(all, key.keyset) ??
        [],
    );
  }

  /** A device that joined an account with this kit got its shares from holders that had consented. */
  #hasConsent(kit: Kit): boolean {
    const { ledger, device } = this.#context;
    const lists = ({ members }: Constitution, id: string): boolean => idsOf(members).includes(id);
    const joined = lineageOf(ledger).findLast((one) => lists(one, device.id));
    return (
      (joined !== undefined && lists(joined, kit.id)) ||
      kitConsents
        .read(ledger)
        .some(
          ({ author, payload }) =>
            author === device.id && equalBytes(payload.signingKey, kit.signingKey),
        )
    );
  }

  async #seal(kit: Kit, { publicPackage, secret }: KeyShare): Promise<void> {
    const context = this.#context;
    if (!this.#hasConsent(kit)) return this.#ask(kit);
    const { keyset, members, commitments } = publicPackage;
    const subject = toHex(packageHash(publicPackage));
    const sealed = await sealTo(context, kit.card.payload.sealingKey, subject, secret);
    if (!context.signal.aborted)
      sealedShares.write(context, { to: kit.id, keyset, members, commitments, sealed });
  }

  /** Asks a holder whose vote for the kit was not needed. */
  async #ask(kit: Kit): Promise<void> {
    const { ledger, device, signal } = this.#context;
    // A policy may approve its own device's proposals, and a real maker is never asked.
    const { maker } = kit.card.payload;
    const proposer = maker === device.id ? kit.id : maker;
    const isLate = (): boolean => ledger.state.member(kit.id) === undefined;
    const verdict = await askWhileWanted({ ledger, signal, isLate }, (asking) =>
      askToEntrust(this.#context, kit, proposer, asking),
    );
    if (verdict?.accepted === false) this.#refused.add(kit.id);
  }
}

function refusedError({ id }: Kit): ProtocolError {
  return new ProtocolError({
    code: "Aborted",
    reason: "Declined",
    what: `this device's user has refused to entrust its shares to ${id}`,
    todo: "Open the device again to be asked once more, or call revokeKit",
  });
}
