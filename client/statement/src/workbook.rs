//! Writes a statement or a list as an Excel workbook: Chinese sheets that people print on A4, sign and mark.
//!
//! The small sheets are held in memory. The details may have a million rows, so they are copied row
//! by row from the csv file that was written just before.

use crate::data::StatementData;
use crate::details::workbook_columns;
use crate::forms::{ColumnGroup, Form, PRINTED_COLUMN_COUNT};
use crate::words;
use anyhow::{Error, Result};
use rust_xlsxwriter::{
    Color, DataValidation, DocProperties, ExcelDateTime, Format, FormatAlign, FormatBorder, IgnoreError,
    Workbook, Worksheet, XlsxError,
};
use spreadsheet::TableReader;
use spreadsheet::sheet::{Cell, Column, ColumnType, Sheet};
use spreadsheet::yuan;
use std::io::Write;
use std::path::Path;

/// The most rows of details in the workbook. A sheet holds 1,048,576 rows.
pub const MAX_DETAIL_ROWS: u64 = 1_000_000;
/// The row of the headings. The title and the subject stand above it.
const HEADINGS_ROW: u32 = 2;
/// The height of a row with one line, in points.
const ROW_HEIGHT: f64 = 18.0;
/// The paper size A4, as a printer code.
const A4: u8 = 9;
/// The font of Chinese forms.
const FONT: &str = "宋体";

/// The background of cells that people fill in: light yellow.
const ENTRY_COLOR: Color = Color::RGB(0xFFF9DB);
/// The background of headings: light grey.
const HEADING_COLOR: Color = Color::RGB(0xEDEDED);

/// The source of the details.
pub enum Details {
    /// The rows of the csv file.
    Rows(Box<TableReader>),
    /// There are too many rows for a sheet. The csv file with this name has them.
    Elsewhere(String),
}

/// Writes the workbook: `forms`, the details, and `trailing_forms`. The details are buffered in a temporary
/// file in `dir`.
pub fn write(
    out: impl Write + Send,
    dir: &Path,
    data: &StatementData,
    forms: &[Form],
    details: Details,
    trailing_forms: &[Form],
) -> Result<()> {
    let mut book = empty_workbook(&properties(data, "跨省共济清算对账单")?)?;
    let styles = Styles::new();
    for form in forms {
        write_form(book.add_worksheet(), data, &styles, form)?;
    }
    let sheet = book.set_tempdir(dir)?.add_worksheet_with_constant_memory()?;
    let columns = workbook_columns();
    let form = Form::new("跨省共济清算明细表", Sheet { name: "明细", columns: &[], rows: Vec::new() });
    let mut writer = SheetWriter::new(sheet, &subject(data), &styles, &form, &columns)?;
    writer.set_widths(&columns.iter().map(|column| column.width).collect::<Vec<_>>())?;
    match details {
        Details::Rows(mut reader) => {
            while let Some(cells) = reader.next_cells(&columns).map_err(Error::msg)? {
                writer.write_row(&cells, SheetRegion::Row)?;
            }
        }
        Details::Elsewhere(file) => {
            let note = format!("明细超过 {MAX_DETAIL_ROWS} 行，工作表放不下，见文件 {file}");
            writer.sheet.write_string(writer.first_row, 0, note)?;
        }
    }
    writer.finish_rows()?;
    writer.finish()?;
    for form in trailing_forms {
        write_form(book.add_worksheet(), data, &styles, form)?;
    }
    Ok(book.save_to_writer(out)?)
}

/// Writes a workbook with a single sheet.
pub fn write_single_sheet(out: impl Write + Send, data: &StatementData, form: &Form) -> Result<()> {
    let mut book = empty_workbook(&properties(data, form.title)?)?;
    write_form(book.add_worksheet(), data, &Styles::new(), form)?;
    Ok(book.save_to_writer(out)?)
}

/// Writes a workbook with one sheet of rows, which are buffered in a temporary file in `dir`.
pub fn write_list(
    out: impl Write + Send,
    dir: &Path,
    subject: &str,
    form: &Form,
    rows: impl Iterator<Item = Vec<Cell>>,
) -> Result<()> {
    let mut book = empty_workbook(&DocProperties::new().set_title(form.title).set_author("gongji"))?;
    let styles = Styles::new();
    let sheet = book.set_tempdir(dir)?.add_worksheet_with_constant_memory()?;
    let mut writer = SheetWriter::new(sheet, subject, &styles, form, form.sheet.columns)?;
    writer.set_widths(&form.widths())?;
    for row in rows {
        writer.write_row(&row, SheetRegion::Row)?;
    }
    writer.finish_rows()?;
    writer.finish()?;
    Ok(book.save_to_writer(out)?)
}

/// The document properties. The creation date is the first of the month, so that the file is reproducible
/// byte for byte.
fn properties(data: &StatementData, title: &str) -> Result<DocProperties> {
    let created = ExcelDateTime::from_ymd(data.month.year, data.month.month, 1)?;
    let title = format!("{title} {}", subject(data));
    Ok(DocProperties::new().set_title(title).set_author("gongji").set_creation_datetime(&created))
}

fn empty_workbook(properties: &DocProperties) -> Result<Workbook> {
    let mut book = Workbook::new();
    book.set_properties(properties);
    // The default size of cells in a Chinese Excel.
    let plain = Format::new().set_font_name(FONT).set_font_size(11).set_align(FormatAlign::VerticalCenter);
    book.set_default_format(&plain, 18, 72)?;
    Ok(book)
}

/// The owner and the month: `广东省　2026年10月`.
fn subject(data: &StatementData) -> String {
    let year = data.month.year;
    let month = data.month.month;
    let open = if data.closed.is_none() { "（未关账，仅供参考）" } else { "" };
    let owner =
        data.owner.area.map_or_else(|| words::full_province_name(data.owner.province), words::full_area_name);
    format!("{owner}　{year}年{month}月{open}")
}

fn write_form(sheet: &mut Worksheet, data: &StatementData, styles: &Styles, form: &Form) -> Result<()> {
    let mut writer = SheetWriter::new(sheet, &subject(data), styles, form, form.sheet.columns)?;
    writer.set_widths(&form.widths())?;
    for row in &form.sheet.rows {
        writer.write_row(row, SheetRegion::Row)?;
    }
    writer.finish_rows()?;
    for row in &form.totals {
        writer.write_row(row, SheetRegion::Total)?;
    }
    if writer.is_signed() {
        writer.write_signatures()?;
    }
    Ok(writer.finish()?)
}

/// The part of a sheet in which a cell lies.
#[derive(Clone, Copy, PartialEq, Eq)]
enum SheetRegion {
    Row,
    Total,
    /// A column for programs, to the right of the printed ones.
    Unprinted,
}

/// The format of one type of cell in each part of a sheet.
struct RegionFormats {
    row: Format,
    total: Format,
    unprinted: Format,
}

impl RegionFormats {
    fn new(format: Format) -> RegionFormats {
        let row = format.clone().set_border(FormatBorder::Thin);
        RegionFormats { total: row.clone().set_bold(), unprinted: format.set_font_color(Color::Gray), row }
    }

    fn get(&self, variant: SheetRegion) -> &Format {
        match variant {
            SheetRegion::Row => &self.row,
            SheetRegion::Total => &self.total,
            SheetRegion::Unprinted => &self.unprinted,
        }
    }
}

struct Styles {
    title: Format,
    unit: Format,
    head: Format,
    stamp: Format,
    /// For texts that take several lines.
    long: Format,
    words: RegionFormats,
    id: RegionFormats,
    typed: RegionFormats,
    money: RegionFormats,
    large: RegionFormats,
    count: RegionFormats,
    day: RegionFormats,
    entry: RegionFormats,
}

impl Styles {
    fn new() -> Styles {
        let plain =
            || Format::new().set_font_name(FONT).set_font_size(11).set_align(FormatAlign::VerticalCenter);

        let head = plain().set_bold().set_text_wrap().set_align(FormatAlign::Center);
        let mut entry = RegionFormats::new(plain().set_indent(1).set_num_format("@"));
        entry.row = entry.row.set_background_color(ENTRY_COLOR);
        Styles {
            title: plain().set_font_size(18).set_bold().set_align(FormatAlign::Center),
            unit: plain().set_align(FormatAlign::Right),
            head: head.set_background_color(HEADING_COLOR).set_border(FormatBorder::Thin),
            stamp: plain().set_align(FormatAlign::Top),
            long: plain().set_indent(1).set_text_wrap().set_border(FormatBorder::Thin),
            words: RegionFormats::new(plain().set_indent(1).set_shrink()),
            id: RegionFormats::new(plain().set_indent(1).set_shrink().set_num_format("@")),
            typed: RegionFormats::new(plain().set_indent(1).set_num_format("@")),
            // The underscore leaves room at the right.
            money: RegionFormats::new(plain().set_shrink().set_num_format("#,##0.00_ ;[Red]-#,##0.00_ ")),
            large: RegionFormats::new(
                plain().set_shrink().set_num_format("@_ ").set_align(FormatAlign::Right),
            ),
            count: RegionFormats::new(plain().set_num_format("#,##0")),
            day: RegionFormats::new(plain().set_num_format("yyyy-mm-dd").set_align(FormatAlign::Center)),
            entry,
        }
    }

    fn of(&self, kind: ColumnType) -> &RegionFormats {
        match kind {
            ColumnType::Id | ColumnType::Document => &self.id,
            ColumnType::Words | ColumnType::Remarks => &self.words,
            ColumnType::Typed => &self.typed,
            ColumnType::Money => &self.money,
            ColumnType::Count => &self.count,
            ColumnType::Day => &self.day,
            ColumnType::Entry => &self.entry,
        }
    }
}

/// The number of lines that a cell takes. Chinese characters are twice as wide as others.
fn line_count(cell: &Cell, width: u8) -> u32 {
    let Cell::Text(text) = cell else { return 1 };
    let wide = |letter: char| 1 + u32::from(letter >= '\u{3000}');
    // Padding takes one character's width on each side.
    words::chinese_part(text).chars().map(wide).sum::<u32>().div_ceil(u32::from(width) - 2)
}

struct SheetWriter<'a> {
    sheet: &'a mut Worksheet,
    styles: &'a Styles,
    form: &'a Form,
    columns: &'a [Column],
    /// The first row below the headings.
    first_row: u32,
    next_row: u32,
}

impl<'a> SheetWriter<'a> {
    fn new(
        sheet: &'a mut Worksheet,
        subject: &str,
        styles: &'a Styles,
        form: &'a Form,
        columns: &'a [Column],
    ) -> Result<SheetWriter<'a>, XlsxError> {
        let first = HEADINGS_ROW + 1 + u32::from(!form.groups.is_empty());
        let mut writer = SheetWriter { sheet, styles, form, columns, first_row: first, next_row: first };
        writer.write_header(subject)?;
        Ok(writer)
    }

    /// True for the check page, whose few columns have long texts.
    fn is_check_page(&self) -> bool {
        self.columns.len() < PRINTED_COLUMN_COUNT
    }

    fn last_printed_column(&self) -> u16 {
        self.columns.len().min(self.form.printed) as u16 - 1 // some dozens
    }

    fn is_signed(&self) -> bool {
        !self.form.notes.is_empty()
    }

    /// True if the texts of a column may take several lines.
    fn wraps_text(&self, kind: ColumnType) -> bool {
        self.is_check_page() || kind == ColumnType::Remarks
    }

    /// Writes the title, the subject and the headings, and sets the sheet up for printing.
    fn write_header(&mut self, subject: &str) -> Result<(), XlsxError> {
        let right = self.last_printed_column();
        let sheet = &mut *self.sheet;
        sheet.set_default_row_height(ROW_HEIGHT);
        sheet.set_row_height(0, 30)?.merge_range(0, 0, 0, right, self.form.title, &self.styles.title)?;
        sheet.set_row_height(1, 20)?.write_string(1, 0, subject)?;
        sheet.write_string(1, 3, self.form.hint)?;
        sheet.write_string_with_format(1, right, "单位：元", &self.styles.unit)?;

        self.write_headings()?;
        self.set_up_printing()
    }

    fn write_headings(&mut self) -> Result<(), XlsxError> {
        let style = &self.styles.head;
        let lower_row = self.first_row - 1;
        self.sheet.set_row_height(lower_row, 32)?;

        // The heading of a group of one column takes both rows.
        let mut covered = Vec::new();
        let mut left = 0;
        for &ColumnGroup { heading, columns } in self.form.groups {
            let mut bottom = HEADINGS_ROW;
            if columns == 1 {
                bottom = lower_row;
                covered.push(left);
            }
            self.sheet.merge_range(HEADINGS_ROW, left, bottom, left + columns - 1, heading, style)?;
            left += columns;
        }

        for (index, column) in (0..).zip(self.columns) {
            if !covered.contains(&index) {
                self.sheet.write_string_with_format(lower_row, index, column.zh, style)?;
            }
            if self.form.hidden.contains(&column.en) {
                self.sheet.set_column_hidden(index)?;
            }
        }
        self.sheet.set_freeze_panes(self.first_row, 0)?;
        Ok(())
    }

    fn set_up_printing(&mut self) -> Result<(), XlsxError> {
        const ANY_NUMBER_OF_PAGES: u16 = 0;
        let pages_tall = if self.is_check_page() { 1 } else { ANY_NUMBER_OF_PAGES };
        // A sheet without signatures below its rows is signed in the footer of each page.
        let signatures = if self.is_signed() {
            ""
        } else {
            "&L制表：　　　　　　复核：　　　　　　负责人："
        };

        let sheet = &mut *self.sheet;
        sheet.set_landscape().set_paper_size(A4).set_print_fit_to_pages(1, pages_tall);
        sheet.set_margins(0.5, 0.5, 0.6, 0.8, 0.3, 0.4).set_print_center_horizontally(true);
        sheet.set_repeat_rows(0, self.first_row - 1)?;
        sheet.set_footer(format!("{signatures}&R第 &P 页，共 &N 页"));
        Ok(())
    }

    fn set_widths(&mut self, widths: &[u8]) -> Result<(), XlsxError> {
        for (index, width) in (0..).zip(widths) {
            self.sheet.set_column_width(index, *width)?;
        }
        Ok(())
    }

    fn write_row(&mut self, cells: &[Cell], variant: SheetRegion) -> Result<()> {
        let long = cells.iter().zip(self.columns).filter(|(_, column)| self.wraps_text(column.kind));
        if let Some(lines) = long.map(|(cell, column)| line_count(cell, column.width)).max() {
            self.sheet.set_row_height(self.next_row, ROW_HEIGHT * f64::from(lines.max(1)))?;
        }
        for (index, column) in (0..).zip(self.columns) {
            let cell = cells.get(usize::from(index)).unwrap_or(&Cell::Blank);
            let variant = if index > self.last_printed_column() { SheetRegion::Unprinted } else { variant };
            self.write_cell(index, column.kind, cell, variant)?;
        }
        self.next_row += 1;
        Ok(())
    }

    fn write_cell(
        &mut self,
        index: u16,
        kind: ColumnType,
        write_cell: &Cell,
        variant: SheetRegion,
    ) -> Result<(), XlsxError> {
        let styles = self.styles;
        let style = if self.wraps_text(kind) { &styles.long } else { styles.of(kind).get(variant) };
        let sheet = &mut *self.sheet;
        let row = self.next_row;
        match write_cell {
            Cell::Text(text) if kind == ColumnType::Typed => {
                sheet.write_string_with_format(row, index, text.as_ref(), style)?
            }
            Cell::Text(text) => {
                let day =
                    if kind == ColumnType::Day { ExcelDateTime::parse_from_str(text).ok() } else { None };
                match day {
                    Some(day) => sheet.write_datetime_with_format(row, index, &day, style)?,
                    None => sheet.write_string_with_format(row, index, words::chinese_part(text), style)?,
                }
            }
            // A printed cell stays empty where nothing is owed.
            Cell::Money(0) | Cell::Blank if variant != SheetRegion::Unprinted => {
                sheet.write_blank(row, index, style)?
            }
            Cell::Blank => return Ok(()),
            // Below this bound, no amount loses a fen as a floating-point number.
            Cell::Money(fen) if fen.abs() <= yuan::MAX_NUMERIC_FEN => {
                sheet.write_number_with_format(row, index, *fen as f64 / 100.0, style)?
            }
            Cell::Money(fen) => sheet.write_string_with_format(
                row,
                index,
                yuan::format_grouped(*fen),
                styles.large.get(variant),
            )?,
            Cell::Count(count) => sheet.write_number_with_format(row, index, *count as f64, style)?,
        };
        Ok(())
    }

    /// Adds filters for the rows so far, and a drop-down list to the column for marks.
    fn finish_rows(&mut self) -> Result<(), XlsxError> {
        if self.next_row == self.first_row {
            return Ok(());
        }
        let bottom = self.next_row - 1;
        let last = self.columns.len() as u16 - 1; // some dozens
        if !self.is_signed() {
            self.sheet.autofilter(self.first_row - 1, 0, bottom, last)?;
        }
        if let Some(index) =
            (0..).zip(self.columns).find_map(|(index, column)| (column.en == "mark").then_some(index))
        {
            let marks = DataValidation::new()
                .allow_list_strings(&self.form.marks.iter().map(|mark| mark.word()).collect::<Vec<_>>())?
                .set_error_message("请从下拉列表中选择")?;
            self.sheet.add_data_validation(self.first_row, index, bottom, index, &marks)?;
        }
        Ok(())
    }

    /// Writes the notes, and leaves space for signatures and for a stamp.
    fn write_signatures(&mut self) -> Result<(), XlsxError> {
        let sheet = &mut *self.sheet;
        for note in &self.form.notes {
            sheet.write_string(self.next_row, 0, note)?;
            self.next_row += 1;
        }
        let row = self.next_row;
        sheet.set_row_height(row, 30)?;
        for (index, name) in [(0, "制表："), (3, "复核："), (6, "负责人：")] {
            sheet.write_string(row, index, name)?;
        }
        // Room for a 42 mm stamp.
        sheet.set_row_height(row + 1, 110)?;
        sheet.write_string_with_format(row + 1, 6, "单位（盖章）：", &self.styles.stamp)?;
        sheet.write_string(row + 2, 6, "日期：　　　　年　　月　　日")?;
        self.next_row = row + 3;
        Ok(())
    }

    fn finish(self) -> Result<(), XlsxError> {
        let last = self.columns.len() as u16 - 1;
        let bottom = self.next_row.max(self.first_row + 1) - 1;
        let right = self.last_printed_column();
        self.sheet.set_name(self.form.sheet.name)?.set_print_area(0, 0, bottom, right)?;
        // Codes are text on purpose, so Excel should not warn about them.
        self.sheet.ignore_error_range(self.first_row, 0, bottom, last, IgnoreError::NumberStoredAsText)?;
        Ok(())
    }
}
