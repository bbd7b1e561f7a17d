/** Hides Node's warning that its SQLite module is experimental, and no other. Call it before SQLite is loaded. */
export function muteSqliteWarning(): void {
  const { emitWarning } = process;
  process.emitWarning = (...args: unknown[]) => {
    if (!String(args[0]).startsWith('SQLite is an experimental')) Reflect.apply(emitWarning, process, args);
  };
}
