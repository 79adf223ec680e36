/** Compatibility entry point for the old path `node/write-diagram.ts`. */
export {
  /** @deprecated Use `buildDiagram`. */
  buildDiagram as diagramOfTraces,
} from '../../../learn/diagram/diagram.ts';
export * from '../../../programs/common/write-diagram.ts';
