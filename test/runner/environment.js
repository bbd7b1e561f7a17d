// oxlint-disable import/no-default-export -- Jest loads the default export.
import vm from 'node:vm';
import { TestEnvironment } from 'jest-environment-node';
import './bundle-once.js';

/**
 * Jest's Node environment with an ordinary global object. Jest's own global object is a proxy behind V8 interceptors,
 * which slows down every use of `Object`, `Math` or `Buffer`: zod alone takes twice as long there.
 */
export default class PlainGlobalEnvironment extends TestEnvironment {
  constructor(config, context) {
    const { createContext } = vm;
    vm.createContext = () => createContext(vm.constants.DONT_CONTEXTIFY);
    try {
      super(config, context);
    } finally {
      vm.createContext = createContext;
    }
  }
}
