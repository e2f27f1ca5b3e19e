// SPDX-License-Identifier: MIT
// See ../emoji.js.

export default `
dagger=🗡️ dancer=💃 dancers=👯 dancing_men=👯‍♂️ dancing_women=👯‍♀️ dango=🍡
dark_sunglasses=🕶️ dart=🎯 dash=💨 date=📅 de=🇩🇪 deaf_man=🧏‍♂️ deaf_person=🧏 deaf_woman=🧏‍♀️
deciduous_tree=🌳 deer=🦌 denmark=🇩🇰 department_store=🏬 derelict_house=🏚️ desert=🏜️
desert_island=🏝️ desktop_computer=🖥️ detective=🕵️ diamond_shape_with_a_dot_inside=💠
diamonds=♦️ diego_garcia=🇩🇬 disappointed=😞 disappointed_relieved=😥 disguised_face=🥸
diving_mask=🤿 diya_lamp=🪔 dizzy=💫 dizzy_face=😵 djibouti=🇩🇯 dna=🧬 do_not_litter=🚯 dodo=🦤
dog2=🐕 dog=🐶 dollar=💵 dolls=🎎 dolphin=🐬 dominica=🇩🇲 dominican_republic=🇩🇴 donkey=🫏 door=🚪
dotted_line_face=🫥 doughnut=🍩 dove=🕊️ dragon=🐉 dragon_face=🐲 dress=👗 dromedary_camel=🐪
drooling_face=🤤 drop_of_blood=🩸 droplet=💧 drum=🥁 duck=🦆 dumpling=🥟 dvd=📀
`;
