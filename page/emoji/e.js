// SPDX-License-Identifier: MIT
// See ../emoji.js.

export default `
e-mail=📧 eagle=🦅 ear=👂 ear_of_rice=🌾 ear_with_hearing_aid=🦻 earth_africa=🌍
earth_americas=🌎 earth_asia=🌏 ecuador=🇪🇨 egg=🥚 eggplant=🍆 egypt=🇪🇬 eight=8️⃣
eight_pointed_black_star=✴️ eight_spoked_asterisk=✳️ eject_button=⏏️ el_salvador=🇸🇻
electric_plug=🔌 elephant=🐘 elevator=🛗 elf=🧝 elf_man=🧝‍♂️ elf_woman=🧝‍♀️ email=📧
empty_nest=🪹 end=🔚 england=🏴󠁧󠁢󠁥󠁮󠁧󠁿 envelope=✉️ envelope_with_arrow=📩 equatorial_guinea=🇬🇶
eritrea=🇪🇷 es=🇪🇸 estonia=🇪🇪 ethiopia=🇪🇹 eu=🇪🇺 euro=💶 european_castle=🏰
european_post_office=🏤 european_union=🇪🇺 evergreen_tree=🌲 exclamation=❗ exploding_head=🤯
expressionless=😑 eye=👁️ eye_speech_bubble=👁️‍🗨️ eyeglasses=👓 eyes=👀
`;
