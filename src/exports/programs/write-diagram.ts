/** `node/write-diagram.ts`, with the name under which it offered `diagramOf`. */
export {
  /** @deprecated Use `diagramOf`. */
  diagramOf as diagramOfTraces,
} from '../../learn/diagram/diagram.ts';
export * from '../../programs/common/write-diagram.ts';
