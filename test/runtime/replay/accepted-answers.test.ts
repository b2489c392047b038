/** An answer that a host has accepted stands for all of its roles, whatever its schema says when they take it. */
import { expect, it } from "vitest";
import * as z from "zod";
import { event } from "../../../dsl/model/event.ts";
import { ask } from "../../../index.ts";
import { AcceptedAnswer, acceptAnswer } from "../../../runtime/session/actions/check-answer.ts";
import { fleet } from "../../../runtime/simulator/testing.ts";
import { drive } from "../../../runtime/task.ts";
import { say, sleep } from "../scripts.ts";
import { pair, waits } from "./hosts.ts";

it.each([false, true])(
  "is not judged again (with a restart before the receiver reads it: %s)",
  async (restarts) => {
    let isFree = true;
    const schema = z
      .string()
      .refine(() => isFree)
      .transform((text) => text.split(","));
    const Seats = event("Seats", schema, "device");
    const protocol = pair(
      [sleep("Nap", 10), waits("Seats", "b", { event: Seats })],
      [say("Seats", ask, Seats)],
    );
    const devices = fleet("app");
    const { runs } = await devices.start(protocol, {
      participants: { a: "app", b: "app" },
      server: "app",
    });
    await devices.skip(1);
    const checked = await drive(
      acceptAnswer({ writes: { event: Seats, isSealed: false } }, "4A,4B", {}),
    );
    isFree = false;
    const [prompt] = runs.app?.["~progress"].open ?? [];
    await expect(prompt?.answer("4A,4B")).rejects.toMatchObject({ code: "InvalidInput" });
    await prompt?.answer(new AcceptedAnswer(checked));
    if (restarts) await devices.restart("app");
    expect(await runs.app?.result).toEqual(["4A", "4B"]);
  },
);
