import { it } from "vitest";
import { expectRow, scenesWhere } from "./table.ts";

it.each(scenesWhere((standing) => ["removed", "closed"].includes(standing)))(
  "on a %s, each call works or has advice that works",
  (name) => expectRow(name),
  600_000,
);
