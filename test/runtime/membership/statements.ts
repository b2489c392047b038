/** What devices say of an account, with symbolic keys: a statement exists only if somebody who held its key made it. */
import { sha256 } from "../../../runtime/crypto/hash.ts";
import { signatures } from "../../../runtime/crypto/signature.ts";
import { constitutionOf } from "../../../runtime/account/constitution.ts";
import type { Constitution } from "../../../runtime/account/constitution.ts";
import type { DeviceMember } from "../../../runtime/event/device.ts";
import type { ConstitutionSupport } from "../../../runtime/account/events.ts";
import { makeVotingSecret, votingKeyOf } from "../../../runtime/crypto/voting-key.ts";
import { detached } from "../../../runtime/event/detached.ts";
import type { ConsensusMove } from "../../../runtime/membership/deliberation.ts";

export type Statement =
  | { readonly kind: "proposal"; readonly by: string; readonly next: Constitution }
  | { readonly kind: "support"; readonly by: string; readonly support: ConstitutionSupport }
  | Vote
  | LossSignature
  | Note;

/** `login`: an application had the device's everyday key sign the same. */
interface Vote {
  readonly kind: "vote" | "login";
  readonly by: string;
  readonly on: Constitution;
  readonly next: Constitution;
}

/** One voter of three reports another as lost. The third is the witness. */
export interface LossReport {
  readonly on: Constitution;
  readonly reporter: string;
  readonly witness: string;
  readonly lost: string;
  readonly serial: number;
}

/** A signature with the voting key on the successor that removes the lost device. */
export interface LossSignature {
  readonly kind: "loss";
  readonly by: string;
  readonly report: LossReport;
  readonly next: Constitution;
}

/** Any other event, after its author's last. */
export interface Note {
  readonly kind: "note";
  readonly by: string;
  /** Hex hash. */
  readonly name: string;
  readonly after: string | undefined;
  readonly isForged: boolean;
}

/** A device's copy of the ledger. */
export interface Replica {
  readonly constitution: Constitution;
  readonly learn: (statements: readonly Statement[]) => void;
  /** What the device would say next. */
  readonly move: (
    self: string,
    isWanted: (next: Constitution) => boolean,
  ) => ConsensusMove | undefined;
  readonly counts: (note: Note) => boolean;
  /** The successor that the survivors have signed or voted for. */
  readonly afterLoss: (report: LossReport) => Constitution | undefined;
}

/** How a world keeps its replicas, and what its notes are called. */
export interface Kind {
  readonly replica: (start: Constitution, first: Constitution) => Replica;
  readonly note: (note: Omit<Note, "kind" | "name">) => Note;
}

const seedOf = (name: string): Uint8Array => sha256(new TextEncoder().encode(`life ${name}`));
const HEIGHTS = 128;
const people = new Map<string, ReturnType<typeof makePerson>>();

function makePerson(id: string) {
  const signing = signatures.keyPair(seedOf(id));
  const voting = makeVotingSecret(seedOf(`${id} votes`), 0, HEIGHTS);
  const member: DeviceMember = Object.freeze({
    id,
    kind: "device" as const,
    votingKey: votingKeyOf(voting),
    signingKey: signing.publicKey,
  });
  return { signing, voting, member };
}

/** Keys of a name, the same in every life. */
export function person(id: string): ReturnType<typeof makePerson> {
  const known = people.get(id) ?? makePerson(id);
  people.set(id, known);
  return known;
}

/** A constitution that nobody has checked: whoever makes one up can write what it likes. */
export function constitution(
  before: Constitution | undefined,
  members: readonly string[],
  last: (id: string) => string | undefined = () => undefined,
): Constitution {
  const left = (before?.members ?? []).filter(({ id }) => !members.includes(id));
  const former = left.map(({ id, kind, signingKey }) => {
    return { id, kind, signingKey, last: [last(id) ?? []].flat() };
  });
  return constitutionOf(
    detached({
      height: before === undefined ? 0 : before.height + 1,
      ...(before === undefined ? {} : { previous: before.hash }),
      members: members.toSorted().map((id) => person(id).member),
      former: [...(before?.former ?? []), ...former].toSorted((a, b) => (a.id < b.id ? -1 : 1)),
      keys: [],
    }),
  );
}
