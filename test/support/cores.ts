/** Options for `node` that make a program see this many cores. It still runs on all of them. */
export function getCoreCountOptions(cores: number): string[] {
  const script = `import os from 'node:os';
    import { syncBuiltinESMExports } from 'node:module';
    os.availableParallelism = () => ${cores};
    syncBuiltinESMExports();`;
  return ['--import', `data:text/javascript,${encodeURIComponent(script)}`];
}
