"use client";

import { Notice } from "./notice";

export default function ErrorPage() {
  return <Notice title="The notebook is unavailable" link="Try again" />;
}
