/**
 * Makes one `Repo` hand its changes to the library, the device's own copy of the documents, and
 * finds out whether it has. It belongs to the adapter, so it outlasts a reconnection.
 */
import type { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { Notifier } from "../../../runtime/time/notifier.ts";
import { waitUntil } from "../../../runtime/time/wait-until.ts";
import type { WaitOptions } from "../../../runtime/time/wait-until.ts";
import type { DeviceContext } from "../../device/context/device-context.ts";
import type { Edit, EditTracker } from "./edit-tracker.ts";
import { OpenDocuments } from "./open-documents.ts";
import type { PacedPort } from "./paced-port.ts";
import { encodeQuestion } from "./sync-message.ts";
import type { SyncMessage } from "./sync-message.ts";

/** The connection to the `Repo`, as a `RepoPeer` provides it. */
interface Connection {
  readonly isClosed: boolean;
  readonly port: Pick<PacedPort, "drained" | "isBehind" | "sync" | "unavailable">;
  hasOpened(id: string): boolean;
  isRequesting(id: string): boolean;
  isRemoved(id: string): boolean;
  /** Asks for the document's changes that the library lacks. */
  requestChanges(id: string): void;
  /** Asks for the document's heads, even if they have not changed. */
  probe(id: string): void;
}

type Deadline = () => WaitOptions["deadline"];

const TRACK = "Call network.track(repo) after new Repo({ network: [network] })";
/** The id of no document. */
export const ABSENT: string = "3EHb6ZsAds18PiyrUsKXXReyvKCK";

export class Handover {
  /** Set once the application has passed its `Repo` to `track`. */
  edits: EditTracker | undefined;
  /** Set if the `Repo` has a storage of its own. */
  storageId: string | undefined;
  readonly #open: DeviceContext;
  readonly #documents = new OpenDocuments();
  /** Counts the `Repo`'s messages about `ABSENT`. */
  #answers = 0;

  constructor(open: DeviceContext) {
    this.#open = open;
  }

  /**
   * Notes a sync message whose changes the library has taken. Returns true if the `Repo` has
   * reloaded the document.
   */
  receive(id: string, message: SyncMessage, isStored: boolean): boolean {
    this.edits?.review(id);
    return this.#documents.receive(id, message, isStored);
  }

  noteRefusal(id: string): void {
    this.edits?.noteRefusal(id);
    this.#documents.noteRefusal(id);
  }

  /** Notes a message about `ABSENT`, and ends the `Repo`'s search for it. */
  noteAnswer(connection: Connection, isRefusal: boolean): void {
    this.#answers += 1;
    if (!isRefusal) connection.port.unavailable(ABSENT);
    this.#documents.changes.notify();
  }

  /** Stops asking about a document that the account has removed. */
  forget(id: string): void {
    this.edits?.review(id);
    this.#documents.forget(id);
  }

  /**
   * Call it before sending a document's heads unasked. An untracked `Repo` that has evicted the
   * document would load it from its storage, adopt those heads, and look as if it had lost nothing.
   */
  beforePush(connection: Connection, id: string): void {
    if (this.edits === undefined && this.#documents.noteProbe(id)) connection.probe(id);
  }

  /** Asks a tracked `Repo` for its edits now, instead of after its usual delay, and returns them. */
  poll(connection: Connection): readonly Edit[] {
    const { edits } = this;
    if (edits === undefined) return [];
    const request = async (edit: Edit): Promise<void> => {
      const id = edit.handle.documentId;
      if (!(await edits.isShared(edit, connection.hasOpened(id))) || connection.isClosed) return;
      await edits.restore(edit);
      connection.requestChanges(id);
    };
    const unsettled = edits.unsettled();
    for (const edit of unsettled) request(edit).catch(this.#open.options.onError);
    return unsettled;
  }

  /**
   * Collects the changes that the `Repo` has made so far, and returns an error if the library may
   * lack one.
   */
  collect(connection: Connection, deadline: Deadline): Promise<ProtocolError | undefined> {
    return this.edits === undefined
      ? this.#collectOpen(connection, deadline)
      : this.#collectEdits(this.edits, connection, deadline);
  }

  async #collectEdits(
    { changes }: EditTracker,
    connection: Connection,
    deadline: Deadline,
  ): Promise<ProtocolError | undefined> {
    // Let the exchanges under way end first, since they need no further request.
    await connection.port.drained();
    const edits = this.poll(connection);
    const isAnswered = ({ state }: Edit): boolean =>
      state === "shared" ? connection.isClosed : state !== "unknown";
    await unanswered(edits, isAnswered, { connection, changes, deadline });
    const edit = edits.find(({ state }) => state !== "settled");
    if (edit === undefined) return undefined;
    const id = edit.handle.documentId;
    if (connection.isClosed) return this.#disconnected(`has unsaved changes to automerge:${id}`);
    return edit.state === "refused" ? this.#refused(id) : this.#late(id);
  }

  async #collectOpen(
    connection: Connection,
    deadline: Deadline,
  ): Promise<ProtocolError | undefined> {
    const documents = this.#documents;
    await connection.port.drained();
    if (connection.isClosed) return this.#disconnected("may have unsaved changes");
    const ids = documents.expectAnswers((id) => connection.isRequesting(id));
    for (const id of ids) connection.probe(id);
    if (ids.length === 0 && !(await this.#isResponsive(connection, deadline))) return this.#late();
    const isAnswered = (id: string): boolean => !documents.isAwaited(id);
    const wait = { connection, changes: documents.changes, deadline };
    const firstLate = async (): Promise<string | undefined> =>
      (await unanswered(documents.withAnswer("awaited"), isAnswered, wait))[0];
    // The second round is for the documents that a slow `Repo` has announced during the first.
    const late = (await firstLate()) ?? (await firstLate());
    const dropped = documents.dropped.find((id) => !connection.isRemoved(id));
    if (dropped !== undefined)
      return this.#open.error(
        "InvalidState",
        `the Repo has dropped automerge:${dropped} from memory, so its latest changes may be lost`,
        `${TRACK}, which saves such changes. Until then, every call fails`,
      );
    const [refused] = documents.withAnswer("refused");
    if (refused !== undefined) return this.#refused(refused);
    return late === undefined ? undefined : this.#late(late);
  }

  /**
   * A silent `Repo` has no document, or waits for its `access` function, as its answer to this
   * question does. That leaves it an unavailable handle, on which `shutdown` fails if it has a storage.
   */
  async #isResponsive(connection: Connection, deadline: Deadline): Promise<boolean> {
    if (this.storageId !== undefined) return true;
    const before = this.#answers;
    connection.port.sync(ABSENT, encodeQuestion());
    const wait = { connection, changes: this.#documents.changes, deadline };
    return (await unanswered([ABSENT], () => this.#answers > before, wait)).length === 0;
  }

  #disconnected(what: string): ProtocolError {
    const todo = "Save before you disconnect it or shut it down, or reconnect it and try again";
    return this.#open.error(
      "InvalidState",
      `the Repo is disconnected, and ${what}`,
      this.edits === undefined ? `${todo}. ${TRACK} to get this error only if it has any` : todo,
    );
  }

  #refused(id: string): ProtocolError {
    return this.#open.error(
      "InvalidState",
      `the Repo denies access to automerge:${id}, so its changes cannot be saved`,
      "Allow it in shareConfig.access, and try again. To keep a document out of the account, refuse it in shareConfig.announce from the start",
    );
  }

  #late(id?: string): ProtocolError {
    const check = "and check that its shareConfig and storage answer promptly";
    return this.#open.error(
      "Timeout",
      `the Repo has not handed over its changes${id === undefined ? "" : ` to automerge:${id}`} in time`,
      this.edits === undefined
        ? `${TRACK} if it unloads documents, since every call fails until then. Otherwise try again, ${check}`
        : `Try again, ${check}`,
    );
  }
}

/**
 * Waits for the `Repo`'s answers, and returns the items that have none at the deadline. That starts
 * again while the adapter's own messages are delayed.
 */
async function unanswered<T>(
  items: readonly T[],
  isAnswered: (item: T) => boolean,
  wait: {
    readonly connection: Connection;
    readonly changes: Notifier;
    readonly deadline: Deadline;
  },
): Promise<readonly T[]> {
  const { connection, changes, deadline } = wait;
  let rest = items;
  const areAnswered = (): boolean => (rest = rest.filter((one) => !isAnswered(one))).length === 0;
  do {
    await connection.port.drained();
    await waitUntil(areAnswered, { watch: changes.watch, deadline: deadline() });
  } while (rest.length > 0 && connection.port.isBehind);
  return rest;
}
