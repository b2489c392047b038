/** Flags that take a length of time. */
import { Command } from "commander";
import { expect, it } from "vitest";
import { addDevice } from "../../cli/commands/device.ts";
import { addRelay } from "../../cli/commands/relay.ts";

const program = new Command();
const host = { cwd: "", out: () => undefined, error: () => undefined };
for (const add of [addDevice, addRelay]) await add(program, host, () => undefined);

function parse(flag: string, text: string): unknown {
  const commands = program.commands.flatMap((command) => [command, ...command.commands]);
  const option = commands.flatMap(({ options }) => options).find(({ long }) => long === flag);
  return option?.parseArg?.(text, undefined);
}

it.each([
  ["--cooldown", "60s", 60],
  ["--cooldown", "10m", 600],
  ["--cooldown", "2d", 172_800],
  ["--retention", "10m", 600],
  ["--retention", "90min", 5400],
  ["--retention", "1.5h", 5400],
  ["--retention", "unlimited", Infinity],
])("reads %s %s as %d seconds", (flag, text, seconds) => {
  expect(parse(flag, text)).toBe(seconds);
});

it.each(["", "60", "0", "0m", "-1m", "6M", "soon", `${"9".repeat(30)}d`])("refuses %j", (text) => {
  for (const flag of ["--cooldown", "--retention"])
    expect(() => parse(flag, text)).toThrow("such as");
});
