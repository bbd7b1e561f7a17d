import { useData } from 'vitepress';
import DefaultTheme from 'vitepress/theme-without-fonts';
import { h, onMounted, ref, watch } from 'vue';
import './style.css';

let diagramCount = 0;

const MermaidDiagram = {
  props: ['source'],
  setup(props) {
    const { isDark } = useData();
    const svg = ref('');
    const draw = async () => {
      const { default: mermaid } = await import('mermaid');
      mermaid.initialize({ startOnLoad: false, theme: isDark.value ? 'dark' : 'neutral' });
      diagramCount += 1;
      svg.value = (await mermaid.render(`diagram-${diagramCount}`, decodeURIComponent(props.source))).svg;
    };
    onMounted(() => watch(isDark, draw, { immediate: true }));
    return () => h('div', { class: 'diagram', innerHTML: svg.value });
  },
};

export default {
  extends: DefaultTheme,
  enhanceApp: ({ app }) => void app.component('MermaidDiagram', MermaidDiagram),
};
