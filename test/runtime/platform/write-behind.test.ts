/** Nothing is let out before what it rests on is written, in whatever order things happen. */
import fc from "fast-check";
import { expect, it } from "vitest";
import { WriteBehind } from "../../../runtime/platform/write-behind.ts";

/** Writes when it is told to, and fails at the change of this number. */
class SlowDisk {
  readonly written: number[] = [];
  readonly #failsAt: number;
  #goOn: () => void = () => undefined;

  constructor(failsAt: number) {
    this.#failsAt = failsAt;
  }

  async write(changes: readonly number[]): Promise<void> {
    await new Promise<void>((resolve) => (this.#goOn = resolve));
    if (changes.includes(this.#failsAt)) throw new Error("no space");
    this.written.push(...changes);
  }

  async work(): Promise<void> {
    await settled();
    this.#goOn();
    await settled();
  }
}

/** Lets all that is due happen. */
async function settled(): Promise<void> {
  for (let turn = 0; turn < 10; turn += 1) await Promise.resolve();
}

const world = fc.record({
  deeds: fc.array(fc.constantFrom("change", "say", "begin to write", "write"), { maxLength: 60 }),
  failsAt: fc.nat({ max: 60 }),
});

it("holds back what is said until all that came before is written, in order", async () => {
  await fc.assert(
    fc.asyncProperty(world, async ({ deeds, failsAt }) => {
      const disk = new SlowDisk(failsAt);
      const errors: unknown[] = [];
      const behind = new WriteBehind<number>(
        (changes) => disk.write(changes),
        (error) => errors.push(error),
      );
      const heard: number[] = [];
      let [changes, sayings] = [0, 0];
      const say = (isAnswered: boolean): void => {
        const [number, after] = [sayings, changes];
        sayings += 1;
        behind.after(() => {
          expect(disk.written.length).toBeGreaterThanOrEqual(after);
          heard.push(number);
          // It comes after those that wait already.
          if (isAnswered) say(false);
        });
      };
      for (const deed of deeds) {
        if (deed === "write") await disk.work();
        else if (deed === "begin to write") await settled();
        else if (deed === "say") say(true);
        else if (errors.length > 0)
          expect(() => behind.add(changes)).toThrow("can no longer write");
        else behind.add(changes++);
      }
      while (disk.written.length < changes && errors.length === 0) await disk.work();

      const hasFailed = changes > failsAt;
      expect(errors).toHaveLength(hasFailed ? 1 : 0);
      expect(heard).toEqual([...Array(hasFailed ? heard.length : sayings).keys()]);
      const end = behind.settle();
      if (hasFailed) await expect(end).rejects.toMatchObject({ code: "Storage" });
      else await end;
    }),
  );
});

it("goes on where one of them cannot be said", async () => {
  const [errors, heard]: unknown[][] = [[], []];
  const behind = new WriteBehind<number>(
    async () => undefined,
    (error) => errors?.push(String(error)),
  );
  behind.add(1);
  behind.after(() => {
    throw new Error("the line is dead");
  });
  behind.after(() => heard?.push("the next"));
  await behind.settle();
  behind.add(2);
  behind.after(() => heard?.push("and the next"));
  await behind.settle();
  expect([heard, errors]).toEqual([["the next", "and the next"], ["Error: the line is dead"]]);
});
