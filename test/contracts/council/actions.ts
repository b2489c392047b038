/** Each role's actions for the council. The clerk needs none. */
import type { RoleActions } from "../../../dsl/index.ts";
import type { council } from "./generated/council.protocol.ts";

export const chair: RoleActions<typeof council, "chair"> = {
  Brief: ({ to }) => `for ${to}`,
};

export const member: RoleActions<typeof council, "member"> = {
  Mind: ({ Brief }) => Brief !== "for cy",
  Vote: ({ Mind }) => ({ yes: Mind }),
  Remark: ({ self, to }) => `${self} to ${to}`,
  Minutes: ({ self, Vote }) => `${self} saw ${Vote.length} votes`,
};
