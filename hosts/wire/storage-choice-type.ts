/**
 * The type-level version of `storage-choice.ts`. It refuses only what the types show for certain.
 * They lack the steps of a callee that has all its code, and those of `withVersions`.
 */
import type { Inferring } from "../../dsl/application/arguments-type.ts";
import type { OfChoreography } from "../../dsl/model/actions-option.ts";

/** Lets the compiler infer the type of a protocol's scripts, which carry its choreography. */
export type WithScripts<Scripts> = Inferring<Scripts, { readonly scripts: Scripts }>;

/**
 * Requires the option that `Missing` names, with a message that shows what to write. It also infers
 * `Place`, the type of the option `store` or `folder`.
 */
export type Demanding<Option extends StorageOption, Missing, Place> = Inferring<
  Place,
  { readonly [Name in Option]?: Place }
> &
  Demands<Missing>[string extends Missing
    ? string
    : [Missing] extends [never]
      ? string
      : "missing"];

type StorageOption = "store" | "folder";

/** A lookup table, like that of `Complete`. */
interface Demands<Missing> {
  readonly [complete: string]: unknown;
  readonly missing: Needs[Missing & keyof Needs];
}

interface Needs {
  readonly store: NeedsStore<"a crash would forget a side effect: pass store: 'sessions', or store: false for memory">;
  readonly folder: NeedsFolder<"a crash would forget a side effect: pass folder: 'sessions', or folder: false for memory">;
  readonly onOrphan: NeedsHandler<"memory keeps no orphan: pass onOrphan: (orphan) => …, or give each once step an undo">;
}

interface NeedsStore<_Advice> {
  readonly store: unknown;
}

interface NeedsFolder<_Advice> {
  readonly folder: unknown;
}

interface NeedsHandler<_Advice> {
  readonly onOrphan: unknown;
}

/**
 * The name of the option that a call must add, or `never`. `Given` are the names of its options,
 * and `Written` is the type of its `actions`.
 */
export type MissingFor<Option, Scripts, Role, Given, Written, Place> = Option extends Given
  ? [Place, "onOrphan" & Given] extends [false, never]
    ? IfAny<WithoutUndo<EffectsOf<Scripts, Role>, Returned<Written>>, "onOrphan">
    : never
  : IfAny<EffectsOf<Scripts, Role> | (Given & "save") | UndosIn<Returned<Written>>, Option>;

type IfAny<Found, Name> = [Found] extends [never] ? never : Name;

type Returned<Written> = Written extends (client: never) => infer Actions
  ? Awaited<Actions>
  : Written;

/**
 * The side effects of the roles `Role`: `"undone"` for one with an inline `undo`, and otherwise the
 * path of its entry in `actions`.
 */
type EffectsOf<Scripts, Role> = string extends Role
  ? never
  : Role extends keyof Scripts
    ? Scripts[Role] extends OfChoreography<infer G>
      ? EffectsIn<StepsOf<G>, Role, [Role], never>
      : never
    : never;

type StepsOf<G> = G extends { readonly "~type"?: { readonly steps: infer Steps } } ? Steps : never;

type EffectsIn<Steps, Role, Path extends unknown[], Found> = [Steps] extends [never]
  ? Found
  : Steps extends { readonly init: unknown; readonly last: unknown; readonly beside?: unknown }
    ? EffectsIn<
        Steps["init"],
        Role,
        Path,
        Found | EffectsAt<Steps["last"], Steps["beside"], Role, Path>
      >
    : Found;

/** `Beside` is the names of the step's options or, for a call, the callee. */
type EffectsAt<Step, Beside, Role, Path extends unknown[]> = Step extends
  | { readonly branches: infer Parts }
  | { readonly blocks: infer Parts }
  ? EffectsInParts<Parts, Role, Path>
  : Step extends { readonly steps: infer Body }
    ? EffectsIn<Body, Role, Path, never>
    : Step extends { readonly verb: "call"; readonly label: infer L; readonly roles: infer Players }
      ? EffectsIn<StepsOf<Beside>, PlayedBy<Players, Role>, [...Path, L], never>
      : Step extends { readonly by: Role; readonly label: infer L }
        ? EffectOf<unknown extends Beside ? never : Beside, [...Path, L]>
        : never;

type EffectOf<Options, Path> = "undo" extends Options
  ? "undone"
  : IfAny<Options & ("once" | "commits"), Path>;

type EffectsInParts<Parts, Role, Path extends unknown[]> = Parts extends {
  readonly init: infer Init;
  readonly last: { readonly steps: infer Steps };
}
  ? EffectsIn<Steps, Role, Path, never> | EffectsInParts<Init, Role, Path>
  : never;

type PlayedBy<Players, Role> = {
  [As in keyof Players]: Players[As] extends Role ? As : never;
}[keyof Players];

/** The paths among `Effects` at which `Entries` certainly has no `undo`. */
type WithoutUndo<Effects, Entries> = Effects extends unknown[]
  ? IfAny<LacksUndo<Entries, Effects>, Effects>
  : never;

type LacksUndo<Entry, Path> = unknown extends Entry
  ? never
  : Path extends [infer Key, ...infer Rest]
    ? Key extends keyof Entry
      ? LacksUndo<NonNullable<Entry[Key]>, Rest>
      : true
    : IfAny<Entry extends unknown ? keyof Entry & "undo" : never, 1> extends never
      ? true
      : never;

/** `true` if an entry of a role's actions, outside a call, certainly has an `undo`. */
type UndosIn<Actions> = {
  [Role in keyof Actions]-?: {
    [L in keyof Actions[Role]]-?: [Actions[Role][L]] extends [
      { readonly run: unknown; readonly undo: {} },
    ]
      ? 0 extends 1 & Actions[Role][L]
        ? never
        : true
      : never;
  }[keyof Actions[Role]];
}[keyof Actions] &
  true;
