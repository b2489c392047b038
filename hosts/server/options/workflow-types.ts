/**
 * The types of a service whose sessions the application starts, answers and lists. A *prompt* is a
 * step of a server's role that waits for a person's answer. Throughout, `Asked` is the union of a
 * service's `Prompt` types, and `Who` maps its roles to their players.
 */
import type { ActionRun, ProtocolError } from "../../../dsl/errors/errors.ts";
import type { Ignored, Prompt, PromptsIn } from "../../../dsl/application/prompt.ts";

/** A prompt of a role on the server, as plain data. @tier everyday */
export interface ServedPrompt<
  Step extends string = string,
  Context = unknown,
  Role extends string = string,
  User = unknown,
  Branch extends string = string,
> {
  /** The session's id, for `service.answer`. */
  readonly id: string;
  /**
   * Identifies this prompt. A form that passes it to `service.answer` cannot answer another by
   * accident. A reassignment gives the prompt a new id, and the old one stays valid.
   */
  readonly promptId: string;
  readonly role: Role;
  /** The step's label. Inside a call it is prefixed with the call's label, as in `"Pay.Bill"`. */
  readonly step: Step;
  /**
   * The params, and the values that the role knows at this step, by label. Values that are not
   * plain data are left out and reported to `onError`.
   */
  readonly context: Context;
  /**
   * For a choice: the branches that can still be chosen. A loop's last iteration lacks those that
   * would exceed `atMost`, and a branch closes at the `until` date of its first message.
   */
  readonly branches?: readonly Branch[];
  /**
   * The earliest time at which another role may stop waiting for the answer, in milliseconds like
   * `Date.now()`.
   */
  readonly deadline: number | undefined;
  /** The role's current user, if `service.start` has named one. */
  readonly user?: User;
}

/** A {@link ServedPrompt} for each action in the option `actions`: a union that narrows on `step`. */
export type ServedPromptsIn<Actions, User> = Served<PromptsIn<Actions>, User>;

/** Maps `Prompt` types to `ServedPrompt` types, keeping only those of the roles in `Only`. */
type Served<Asked, User, Only = string> =
  Asked extends Prompt<infer Step, infer Context, infer _Answer, infer Role>
    ? [string extends Role ? Role : Role & Only] extends [never]
      ? never
      : Asked extends { readonly branches: readonly (infer Branch extends string)[] }
        ? ServedPrompt<Step, Stored<Context>, Role, User, Branch> & {
            readonly branches: readonly Branch[];
          }
        : ServedPrompt<Step, Stored<Context>, Role, User>
    : never;

/** A prompt's context without the fields that the server does not store. */
type Stored<Context> = unknown extends Context ? unknown : Omit<Context, Unstored>;

type Unstored = "device" | "entropy" | "signal" | "account" | "epoch";

type StepsOf<Asked> = Asked extends { readonly step: infer Step } ? Step : never;

/**
 * The prompts that `answer` accepts. A choice can also be answered by naming a branch's first step,
 * so a stand-in prompt is added for each such step that has none of its own.
 */
type Answerable<Asked> = Asked | BarePrompt<Exclude<BranchSteps<Asked>, StepsOf<Asked>>>;

/** A stand-in prompt for a step that takes no value. `Ignored` accepts any answer. */
type BarePrompt<Step> = Step extends string ? Prompt<Step, unknown, Ignored> : never;

/**
 * The first steps of each choice's branches, prefixed like the choice with the labels of the
 * enclosing calls.
 */
type BranchSteps<Asked> = Asked extends {
  readonly step: infer Step;
  readonly branches: readonly (infer Branch extends string)[];
}
  ? `${CallsOf<Step>}${Branch}`
  : never;

/** The prefix of a step that names its enclosing calls: `"Pay."` for `"Pay.Bill"`. */
type CallsOf<Step> = Step extends `${infer Call}.${infer Rest}` ? `${Call}.${CallsOf<Rest>}` : "";

/** The steps that can be answered without a value. */
type StepsWithoutValue<Asked> =
  Asked extends Prompt<infer Step, unknown, infer Value>
    ? undefined extends Value
      ? Step
      : never
    : never;

/**
 * Restricts a literal step name to the service's steps, so that a compiler error lists the valid
 * ones.
 */
type KnownStep<Asked, Step> = string extends Step
  ? Step
  : Step extends StepsOf<Asked>
    ? Step
    : StepsOf<Asked>;

/**
 * The type that an answer's value must have. The compiler checks it only if both its type and its
 * step are known. The schema always checks it at run time.
 */
type CheckedValue<Asked, Step, Value> = unknown extends Value
  ? Value
  : string extends Step | StepsOf<Asked>
    ? Value
    : AnswerAt<Asked, Step>;

/** The answer type of a step. For a union of steps, it is the type that fits all of them. */
type AnswerAt<Asked, Step> =
  AnswerConsumers<Asked, Step> extends (value: infer Value) => void ? Value : never;

/**
 * A union of functions that each take one step's answer. Inferring their parameter intersects the
 * answer types.
 */
type AnswerConsumers<Asked, Step> =
  Asked extends Prompt<Step & string, unknown, infer Value> ? (value: Value) => void : never;

/** The user of each role, or a list of users for a family. */
type UsersByRole<Who, User> = {
  readonly [Role in keyof Who]?: Who[Role] extends string ? User : Members<Who[Role], User>;
};

/**
 * A family's list of users. If the role's type does not show whether it is a family, a single user
 * is allowed too.
 */
type Members<Players, User> = string extends Players ? User | readonly User[] : readonly User[];

/** Requires a user for each of these roles. */
type UsersFor<Roles> = [Roles] extends [never]
  ? unknown
  : { readonly users: { readonly [Role in Roles & string]: {} } };

/** The argument of `service.start`. */
type StartOptions<Params, Who, User> = {
  /**
   * Your own name for the session, of at most 256 characters. It identifies the same session until
   * `retention` after its end.
   */
  readonly id: string;
  /**
   * The users who may answer for each role, or connect to play it. Each is a string or an object
   * with an `id`, and is stored.
   */
  readonly users?: UsersByRole<Who, User>;
} & (object extends Params ? { readonly params?: Params } : { readonly params: Params });

interface AnswerOptions {
  /** The user who answers. Leave the field out for a role that has no user. */
  readonly user?: unknown;
  /**
   * An idempotency key for this answer, such as the provider's id for a payment. A repeat does nothing, and an
   * early answer is kept for the step's next prompt, without calling `onPrompt`. A key counts once in
   * a session: another step or member refuses it.
   *
   * If no prompt can take the answer, it goes to the step's `undo` or to `onOrphan`, with this key
   * as `idempotencyKey`. A second answer to a step that already has one is never undone.
   */
  readonly key?: string | number | undefined;
  /**
   * In a loop, the iteration that this answer is for. Pass the `turn` of the action that asked for
   * it.
   */
  readonly turn?: number | undefined;
  /**
   * The prompt to answer. A step that has been asked before needs this, `turn` or `key`. In a loop,
   * an answer with `user` and `key` needs this or `turn`, unless its step is an interrupt. If several
   * prompts of one step are open, it is required.
   */
  readonly promptId?: string | undefined;
}

interface Filter {
  /** Restricts the list to the session with this id. */
  readonly id?: string;
  /** Restricts the list to this user's entries. */
  readonly user?: unknown;
  /** The most entries to return. By default, all are returned. */
  readonly limit?: number | undefined;
}

interface PromptFilter<Role = string> extends Filter {
  readonly role?: Role | undefined;
  /** The last `promptId` of the previous page. */
  readonly after?: string | undefined;
}

export interface SessionFilter extends Filter {
  /**
   * Lists the ended sessions, newest first, instead of the open ones. A session that a client
   * began, and in which the server had no prompt, is listed only with a store, and without its
   * result if a step is sealed.
   */
  readonly ended?: boolean | undefined;
  /** The last `id` of the previous page. */
  readonly after?: string | undefined;
}

/** The fields that `service.list` adds to each session when it is given a filter. */
export interface SessionDetails<Params, Who, Result, User> {
  /**
   * The session's params. They are `undefined` until a session that a client begins has received
   * them.
   */
  readonly params: Params;
  /** The users named in `service.start`, with later reassignments applied. */
  readonly users: UsersByRole<Who, User>;
  readonly endedAt?: Date;
  /** The result, unless results are private. */
  readonly result?: Result;
  readonly error?: ProtocolError;
  /** The message of the error that an action or `save` threw, if the session has failed. A list for a `user` omits it. */
  readonly cause?: string;
  /** If the session has failed, the server's actions that have run, as in its `error`. A list for a `user` omits them. */
  readonly ran?: readonly ActionRun[];
  /**
   * The session's last 20 reports to `onError` about side effects, if it has any. They have labels
   * and keys, and no values. A list for a `user` omits them.
   */
  readonly reports?: readonly {
    /**
     * `AfterCommit` if the session has failed after a commit point, `Outage` if a prompt ran out
     * while no server ran, and `KeyReused` if version 0.5 took several answers with one `key`.
     */
    readonly reason: "AfterCommit" | "Outage" | "KeyReused";
    readonly at: Date;
    /** The side effects that stay, or with `KeyReused` the steps that got the key. */
    readonly effects: readonly {
      readonly role: string;
      readonly step: string;
      /** For each run of the step, its answer's `key`, or else its action's `idempotencyKey`. */
      readonly keys: readonly string[];
      /** The number of earlier runs whose keys are left out: beyond 100, or before version 0.5. */
      readonly omitted?: number | undefined;
    }[];
    /** At the session's end, the `once` steps that never began, or not in their loop's last iteration. */
    readonly notRun: readonly string[];
    /** The `once` steps whose action threw after several attempts, or was still running. They go to `undo` or `onOrphan`. */
    readonly unfinished: readonly string[];
    /** The steps whose prompts ran out while no server ran. */
    readonly expired: readonly string[];
  }[];
}

/**
 * The methods by which an application drives the roles on its server. `Given` is the type of the
 * params that `start` accepts, and `Asked` is the union of the roles' prompts.
 */
export interface Workflows<Given, Who, Result, Asked, User, Invitees = never> {
  /**
   * Begins a session, and resolves once it is stored. A repeat does nothing.
   *
   * @throws ProtocolError `InvalidInput` if the id has a session with other params or users
   */
  start(options: StartOptions<Given, Who, User> & UsersFor<Invitees>): Promise<void>;
  /**
   * Lists the open prompts, oldest first. After `start` or `answer` it includes the next ones,
   * unless an asynchronous action comes first, another process runs the session, or a client has
   * just disconnected.
   *
   * Passing `user` or `id` as `undefined` is an error, so a request without a login sees nothing.
   */
  prompts<Role extends keyof Who & string = keyof Who & string>(
    filter?: PromptFilter<Role>,
  ): Promise<readonly Served<Asked, User, Role>[]>;
  /** Answers a prompt that takes no value, such as that of an empty message. */
  answer(id: string, step: StepsWithoutValue<Answerable<Asked>>): Promise<void>;
  /**
   * Answers a prompt, and resolves once the answer is stored. `step` can be any `string`, and
   * `value` can be `unknown`.
   *
   * While a choice is open, naming a branch's step answers both the choice and that branch's first
   * message, atomically. With a `key`, that also needs the choice's `promptId`.
   * @throws ProtocolError `NotAdmitted` for another user than the role's; `InvalidInput` with `issues` for an invalid
   *   value, or with the reason `KeyReused`; `InvalidState` if the step is not open, with the reason `TooLate` if the prompt of a keyed answer is over
   */
  answer<Step extends string, Value>(
    id: string,
    step: KnownStep<Answerable<Asked>, Step>,
    value: CheckedValue<Answerable<Asked>, Step, Value>,
    options?: AnswerOptions,
  ): Promise<void>;
  /**
   * Cancels a user's part in the server's families, and resolves once that is stored. It is that member's veto of a `wait`
   * with `vetoedBy`, if the waiting role hears of it in time. All parties can read `reason`. A repeat does nothing.
   *
   * @throws ProtocolError `NotAdmitted` if the user is no member on the server; `InvalidState` if its part has ended, or
   *   the server plays no single role
   */
  leave(
    id: string,
    options: { readonly user: unknown; readonly reason?: string | undefined },
  ): Promise<void>;
  /**
   * Gives all of a user's roles on the server, in this session, to another user, with their open prompts. Resolves once
   * that is stored. A repeat does nothing. With `role`, only that one moves.
   *
   * @throws ProtocolError `NotAdmitted` if `from` has no role on the server; `InvalidInput` if `to` is or was another member of one of
   *   its families; `InvalidState` if the session has ended, or `from` has left it
   */
  reassign(
    id: string,
    users: { readonly from: unknown; readonly to: User; readonly role?: keyof Who & string },
  ): Promise<void>;
  /**
   * Resolves with the session's result, now or when it ends, or rejects with its error. `signal`
   * cancels only this wait. It rejects with `InvalidState` if the result is not plain data, or the
   * server has no role. If results are private, it is that of the server's first role in `returns`,
   * so show it only to that role's user.
   */
  result(id: string, options?: { readonly signal?: AbortSignal | undefined }): Promise<Result>;
}
