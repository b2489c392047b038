/** Projection for tests, which expect it to succeed. */
import { ProtocolError } from "../../dsl/errors/errors.ts";
import type { SameCode } from "../../dsl/model/code.ts";
import type { GlobalType } from "../../dsl/model/global.ts";
import { withDelays } from "../../dsl/projection/delayed.ts";
import { projection } from "../../dsl/projection/project.ts";

/** The role's instructions with their delays. Throws if the role cannot tell the branches of a choice apart. */
export function project<Code>(global: GlobalType<Code>, role: string, same?: SameCode) {
  const projected = projection(global, role, same);
  if (projected.conflict === undefined) return withDelays(global, role, projected.body);
  const { choice, what, todo } = projected.conflict;
  const where = { protocol: global.name, step: choice.label, role };
  throw new ProtocolError({ code: "NotProjectable", what, todo, where });
}
