import { crc32 } from 'node:zlib';

// Writes a Java agent without a compiler, which a machine with only a Java runtime lacks. The class file follows
// chapter 4 of the Java Virtual Machine Specification, and the archive PKWARE's APPNOTE.

/** A class, the name of its field or method, and that member's descriptor. */
type Member = readonly [owner: string, name: string, descriptor: string];

export type Instruction =
  readonly ['ldc_w', string] | readonly ['getstatic' | 'invokevirtual' | 'invokestatic', ...Member];

const OPCODES = { ldc_w: 0x13, return: 0xb1, getstatic: 0xb2, invokevirtual: 0xb6, invokestatic: 0xb8 };
const TAGS = { utf8: 1, class: 7, string: 8, field: 9, method: 10, nameAndType: 12 };
const PUBLIC = 1;
const STATIC = 8;
/** Java 5: the last version whose exception handlers need no stack map. */
const CLASS_VERSION = 49;
const CLASS_NAME = 'LedgerholdAgent';

/** A JAR for `-javaagent`. It runs `instructions` before the program's `main`, and ignores whatever they throw. */
export function buildAgentJar(instructions: readonly Instruction[]): Uint8Array {
  return buildZip({
    'META-INF/MANIFEST.MF': Buffer.from(`Manifest-Version: 1.0\nPremain-Class: ${CLASS_NAME}\n`),
    [`${CLASS_NAME}.class`]: buildClass(instructions),
  });
}

const u16 = (...values: number[]): number[] => values.flatMap((value) => [(value >>> 8) & 0xff, value & 0xff]);
const u32 = (value: number): number[] => u16(value >>> 16, value);

function buildClass(instructions: readonly Instruction[]): Uint8Array {
  const pool: number[][] = [];
  const add = (tag: number, ...indexes: number[]): number => pool.push([tag, ...u16(...indexes)]);
  const addText = (text: string): number =>
    pool.push([TAGS.utf8, ...u16(Buffer.byteLength(text)), ...Buffer.from(text)]);
  const addClass = (name: string): number => add(TAGS.class, addText(name));
  const addOperand = (instruction: Instruction): number => {
    if (instruction[0] === 'ldc_w') return add(TAGS.string, addText(instruction[1]));
    const [opcode, owner, name, descriptor] = instruction;
    const nameAndType = add(TAGS.nameAndType, addText(name), addText(descriptor));
    return add(opcode === 'getstatic' ? TAGS.field : TAGS.method, addClass(owner), nameAndType);
  };
  const body = instructions.flatMap((each) => [OPCODES[each[0]], ...u16(addOperand(each))]);
  const code = [
    u16(instructions.length, 1), // the most values on the stack, and one local variable
    [...u32(body.length + 2), ...body, OPCODES.return, OPCODES.return],
    u16(1, 0, body.length, body.length + 1, 0), // one handler: any exception in the body goes to the second `return`
    u16(0), // no attributes
  ].flat();
  const members = [
    u16(PUBLIC, addClass(CLASS_NAME), addClass('java/lang/Object')),
    u16(0, 0, 1), // no interfaces, no fields, one method
    u16(PUBLIC | STATIC, addText('premain'), addText('(Ljava/lang/String;)V')),
    [...u16(1, addText('Code')), ...u32(code.length), ...code],
    u16(0), // no attributes
  ].flat();
  return Buffer.from([...u32(0xcafebabe), ...u16(0, CLASS_VERSION, pool.length + 1), ...pool.flat(), ...members]);
}

const le16 = (...values: number[]): number[] => values.flatMap((value) => u16(value).toReversed());
const le32 = (...values: number[]): number[] => values.flatMap((value) => u32(value).toReversed());

function buildZip(files: Readonly<Record<string, Uint8Array>>): Uint8Array {
  const entries: number[] = [];
  const directory: number[] = [];
  for (const [path, data] of Object.entries(files)) {
    const name = Buffer.from(path);
    // Version 1.0, no flags, no compression, midnight of 1 January 1980.
    const header = [
      ...le16(10, 0, 0, 0, 0x21),
      ...le32(crc32(data), data.length, data.length),
      ...le16(name.length, 0),
    ];
    directory.push(...le32(0x02014b50), ...le16(10), ...header, ...le16(0, 0, 0), ...le32(0, entries.length), ...name);
    entries.push(...le32(0x04034b50), ...header, ...name, ...data);
  }
  const count = Object.keys(files).length;
  const end = [...le32(0x06054b50), ...le16(0, 0, count, count), ...le32(directory.length, entries.length), ...le16(0)];
  return Buffer.from([...entries, ...directory, ...end]);
}
