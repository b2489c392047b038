/**
 * Assembles the operations of an account on one device, for `Home` and `AccountDevice`. A restore
 * from a backup stops them, and the device assembles them again once it has caught up.
 */
import type { ProtocolError } from "../../../dsl/errors/errors.ts";
import { KeptShares, NonceVault } from "../../../protocols/index.ts";
import { countersigning } from "../../../protocols/signing/countersign.ts";
import { AccountKeeper, DeviceAgent } from "../../../runtime/index.ts";
import { lossesIn } from "../../../runtime/membership/loss.ts";
import { flushMicrotasks } from "../../../runtime/task.ts";
import { leaveAbandonedCalls } from "./abandoned-calls.ts";
import { accountReconciler } from "./account-reconciler.ts";
import type { HomeServices } from "./context.ts";
import { startRetention } from "./history/retention.ts";
import { keyContext } from "./key-change/context.ts";
import type { KeyContext } from "./key-change/context.ts";
import { dueShareReports } from "./key-change/missing-shares.ts";
import { keyHolderOf } from "./key-holder.ts";
import { AccountKeys } from "./keys.ts";
import { Locks } from "./locks/locks.ts";
import { Counters } from "./operations/count.ts";
import { Derivations } from "./operations/derive.ts";
import { Encryption } from "./operations/encrypt.ts";
import type { EncryptionDomain } from "./operations/encrypt.ts";
import { KeyChanges } from "./operations/key-changes.ts";
import { Links } from "./operations/link.ts";
import { Recoveries } from "./operations/recover.ts";
import { Rewrap } from "./operations/rewrap.ts";
import { BytesSigning } from "./operations/sign-bytes.ts";
import { Signing } from "./operations/sign.ts";
import { Sponsor } from "./operations/sponsor.ts";
import { Tickets } from "./operations/tickets.ts";
import type { AccountDeviceOptions } from "./options.ts";
import { reportOutdatedMembers } from "./outdated.ts";
import { ON_MEMBERS, ON_VOTERS } from "./follow-up.ts";
import type { Reconciler } from "./reconcile.ts";
import { startHighMarks } from "./recovery-set/lost-history.ts";
import { pendingVote, rivalRecovery } from "./recovery/rival.ts";
import type { DataKeys } from "./secrets/data-keys.ts";
import { SessionReaders, encryptionBy } from "./session-readers.ts";
import { standingOf } from "./standing.ts";
import type { DeviceStanding, OwnRecords } from "./standing.ts";
import { statusOf } from "./status.ts";
import type { AccountStatus } from "./status.ts";
import type { KitServices } from "./kit-services.ts";
import { knowsLoss, untilNoLoss } from "./known-loss.ts";

interface Operations {
  readonly keyChanges: KeyChanges;
  /** This device's part in recoveries that others have started. */
  readonly recovering: Recoveries;
  /** Starts and cancels a recovery, on a guardian. */
  readonly sponsor: Sponsor;
  readonly signing: Signing;
  readonly bytesSigning: BytesSigning;
  readonly derivations: Derivations;
  readonly encryption: Encryption;
  readonly links: Links;
  readonly locks: Locks;
  readonly counters: Counters;
  readonly tickets: Tickets;
  /** Encrypts the data keys to each device, and rotates them. */
  readonly rewrap: Rewrap;
  /** The symmetric keys that encrypt the account's data. */
  readonly dataKeys: DataKeys;
  readonly sessionReaders: SessionReaders;
}

export interface Account extends KeyContext, Operations {
  readonly status: () => Promise<AccountStatus>;
  /** Starts the work that asks for the standing at once, and so needs the device's other parts. */
  readonly start: () => void;
  /** Stops like `close`, but calls that write nothing still work on the restored device. */
  readonly suspend: (reason: ProtocolError) => void;
  /** Fires `callsEnded`, and yields so that the calls can write their aborts before `close`. */
  readonly endCalls: () => Promise<void>;
  readonly close: () => void;
}

export function assembleAccount(
  options: AccountDeviceOptions,
  home: HomeServices,
  kits: KitServices,
  deviceReconciler: Reconciler,
): Account {
  const { device, ledger, time, onError } = options;
  const [stopping, endingCalls] = [new AbortController(), new AbortController()];
  const { signal } = stopping;
  let isClosed = false;
  const records = (): OwnRecords => ({
    ...home.records(),
    device: device.id,
    constitution: ledger.state.constitution,
    afterLosses: lossesIn(ledger).flatMap(({ outcome }) => outcome?.constitution ?? []),
    replacement: context.recoveries.removing(device.id),
    isClosed,
  });
  const standing = (): DeviceStanding => standingOf(records());
  const shares = new KeptShares(device.erasable);
  const nonces = new NonceVault({ marks: options.marks, random: device.random });
  const keys = new AccountKeys({ device: device.id, ledger, kits, time, shares, signal });
  const agent = new DeviceAgent({
    ...options,
    off: signal,
    group: countersigning({ key: () => keys.currentShare("sig"), nonces, onError, signal }),
    // Built-in protocols have no `once` steps, and their other orphans contain key shares.
    onOrphan:
      options.onOrphan && ((orphan) => (orphan.once ? options.onOrphan?.(orphan) : undefined)),
    keyHolder: keyHolderOf(options, () => context),
    sessionEncryption: encryptionBy(ledger, () => operations.sessionReaders),
    showWait: (subject, missing) =>
      reconciler.show(() => ({ kind: "call", subject, waitingFor: missing() })),
  });
  const keeper = new AccountKeeper({
    device,
    ledger,
    time,
    onError,
    approve: (proposal, asking) => operations.keyChanges.consent.toVote(proposal, asking),
    rival: rivalRecovery(() => [context, operations.recovering.outcomes]),
  });
  signal.addEventListener("abort", () => keeper.close(), { once: true });
  const reconciler = accountReconciler(deviceReconciler, { time, stopped: signal, standing });
  const onDataKey = (): void => {
    operations.sessionReaders.addDataKeys().catch(onError);
    home.onDataKey();
  };
  const parts = { agent, keeper, shares, keys, reconciler, kits, records, standing, signal };
  const own = { home: { ...home, onDataKey }, callsEnded: endingCalls.signal };
  const context: KeyContext = keyContext({ ...options, ...parts, ...own });
  const operations: Operations = operationsOf(context, nonces);
  return {
    ...context,
    ...operations,
    status: () => statusOf(context, operations.rewrap, operations.keyChanges.entrusting),
    start: () => start(context, operations),
    suspend: (reason) => stopping.abort(reason),
    endCalls: async () => {
      endingCalls.abort("the device was closed");
      await flushMicrotasks();
    },
    close: () => {
      isClosed = true;
      stopping.abort("the device was closed");
    },
  };
}

function operationsOf(context: KeyContext, nonces: NonceVault): Operations {
  const locks = new Locks(context);
  const rewrap = new Rewrap(context, (signal) => untilNoLoss(context, recovering.outcomes, signal));
  const encryption = (domain: EncryptionDomain): Encryption =>
    new Encryption(context, rewrap, domain);
  const signing = new Signing(context, nonces, encryption("statement"));
  const keyChanges = new KeyChanges(context, rewrap, locks);
  const recovering: Recoveries = new Recoveries(context, keyChanges.resharings, rewrap);
  return {
    keyChanges,
    recovering,
    sponsor: new Sponsor(context, recovering),
    signing,
    bytesSigning: new BytesSigning(context, nonces, encryption("signed-bytes")),
    derivations: new Derivations(context),
    encryption: encryption("application"),
    links: new Links(context, signing, encryption("link")),
    locks,
    counters: new Counters(context),
    tickets: new Tickets(context),
    rewrap,
    dataKeys: rewrap.keys,
    sessionReaders: new SessionReaders(context, rewrap, (players) =>
      knowsLoss(context, recovering.outcomes, players),
    ),
  };
}

function start(context: KeyContext, operations: Operations): void {
  const { agent, keys, reconciler, signal, onError } = context;
  const { locks, signing, bytesSigning, links, counters, tickets, rewrap } = operations;
  for (const each of [locks, signing, bytesSigning, links, counters, tickets]) each.respond();
  rewrap.start();
  const readable = operations.sessionReaders.start();
  leaveAbandonedCalls(context);
  if (context.standing().membership !== "removed") {
    // This also settles the side effects of ended sessions, whose records must be readable by then.
    readable
      .then(() => (signal.aborted ? undefined : agent.offerSealingKey()))
      .catch((error: unknown) => {
        if (!signal.aborted) onError(error);
      });
  }
  keys.eraseSupersededShares(onError);
  reportOutdatedMembers(context);
  startRetention(context);
  // Keep counter values and lock tokens from repeating after a restore or a recovery.
  startHighMarks(context);
  reconciler.add({ kind: "record", on: ON_MEMBERS, due: () => dueShareReports(context) });
  // The keeper casts the vote, so this task only shows why it waits.
  reconciler.add({
    kind: "vote",
    on: ON_VOTERS,
    due: () => [],
    pending: () => pendingVote(context, operations.recovering.outcomes),
  });
  context.kits.start();
}
