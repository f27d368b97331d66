import { Notice } from "./notice";

export default function NotFound() {
  return <Notice title="This page does not exist" link="Open the notebook" />;
}
