/**
 * The exported types of the context, the argument that the runtime passes to a step's function.
 * They equal the types in `action.ts`, except that two fields are optional, because tests written
 * for earlier releases (format 1) build contexts by hand without them. The runtime always provides
 * both.
 */
import type * as given from "./action.ts";
import type { Participants } from "./role.ts";

/**
 * The context fields that a hand-built context may omit. `cast` is the deprecated name of
 * `participants`.
 */
type OptionalField = "idempotencyKey" | "cast";

/** The context of a computation at `everyone`. Use `Required<CommonContext<…>>` to read `idempotencyKey`. @tier advanced */
export interface CommonContext<Params, Who = Participants>
  extends
    Omit<given.CommonContext<Params, Who>, OptionalField>,
    Partial<Pick<given.CommonContext<Params, Who>, OptionalField>> {}

/**
 * The context of a role's action, without the values of earlier steps. Use `Required<ActionContext<…>>` to read `idempotencyKey`.
 * @tier advanced
 */
export interface ActionContext<Params, Device, Who = Participants>
  extends
    Omit<given.ActionContext<Params, Device, Who>, OptionalField>,
    CommonContext<Params, Who> {}
