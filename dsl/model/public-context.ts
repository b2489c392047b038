/**
 * The exported versions of the context types. Tests written for format 1 build contexts by hand, so
 * the newer fields are optional here. The runtime always provides them.
 */
import type * as given from "./action.ts";
import type { Participants } from "./role.ts";

type Added = "idempotencyKey" | "cast";

/** The context of a computation at `everyone`. Use `Required<CommonContext<…>>` to read `idempotencyKey`. @tier advanced */
export interface CommonContext<Params, Who = Participants>
  extends
    Omit<given.CommonContext<Params, Who>, Added>,
    Partial<Pick<given.CommonContext<Params, Who>, Added>> {}

/**
 * The context of a role's action, without the values of earlier steps. Use `Required<ActionContext<…>>` to read `idempotencyKey`.
 * @tier advanced
 */
export interface ActionContext<Params, Device, Who = Participants>
  extends Omit<given.ActionContext<Params, Device, Who>, Added>, CommonContext<Params, Who> {}
