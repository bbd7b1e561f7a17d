// Jest compiles every module again for each test file, and NODE_COMPILE_CACHE does not apply to its sandboxes.
// With this module loaded, the workers of a run share V8's compiled code. Each file still evaluates its own modules.
import { hash } from 'node:crypto';
import { existsSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { cachedDataVersionTag } from 'node:v8';
import vm from 'node:vm';

const { compileFunction, SourceTextModule } = vm;

const getCacheFile = (name, source) =>
  join(process.env.LEDGERHOLD_TEST_RUN, `${hash('sha1', cachedDataVersionTag() + name + source)}.code`);
const readCode = (file) => (existsSync(file) ? readFileSync(file) : undefined);

function writeCode(file, code) {
  writeFileSync(`${file}.${process.pid}`, code);
  renameSync(`${file}.${process.pid}`, file);
}

vm.compileFunction = (source, parameters, options) => {
  const file = getCacheFile(`${options.filename}(${String(parameters)})`, source);
  const cachedData = readCode(file);
  const compiled = compileFunction(source, parameters, { ...options, cachedData, produceCachedData: !cachedData });
  if (compiled.cachedDataProduced) writeCode(file, compiled.cachedData);
  return compiled;
};

vm.SourceTextModule = new Proxy(SourceTextModule, {
  construct(_, [source, options]) {
    const file = getCacheFile(options.identifier, source);
    const cachedData = readCode(file);
    try {
      const module = new SourceTextModule(source, { ...options, cachedData });
      if (!cachedData) writeCode(file, module.createCachedData());
      return module;
    } catch (error) {
      // Another thread has just changed V8's flags.
      if (error.code !== 'ERR_VM_MODULE_CACHED_DATA_REJECTED') throw error;
      return new SourceTextModule(source, options);
    }
  },
});
